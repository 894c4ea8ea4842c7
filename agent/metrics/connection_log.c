// SPDX-License-Identifier: BSD-2-Clause
#include "agent/metrics/connection_log.h"

#include "agent/metrics/page.h"
#include "dataplane/connection_log.h"

void connection_log_print(const char *pin_dir, FILE *page)
{
	static const char lines[] = "fairlead_connection_log_lines_total", lost[] = "fairlead_connection_log_lost_total";
	const struct dp_log_status status = dp_log_status_read(pin_dir);

	if (!status.is_on)
		return;
	page_family(page, lines, PAGE_COUNTER, "Lines that the connection log has written.");
	page_count(page, lines, status.lines, NULL);
	page_family(page, lost, PAGE_COUNTER, "Lines that it could not write, and flow events that it has missed.");
	page_count(page, lost, status.lost_lines, "kind", "line", NULL);
	page_count(page, lost, status.lost_events, "kind", "event", NULL);
}
