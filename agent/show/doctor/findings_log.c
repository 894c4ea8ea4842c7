// SPDX-License-Identifier: BSD-2-Clause
/* The rule about the connection log. Forwarding works without it, so it is no fault. */
#include <inttypes.h>

#include "agent/show/doctor/findings.h"

void findings_of_log(json_t *all, const struct facts *f)
{
	const struct dp_log_status *log = &f->connection_log;
	struct error why;

	if (!log->is_on)
		return;
	if (log->error) {
		dp_log_explain(log, &why);
		findings_add(all, FINDING_WARNING, "log", "%s", why.message);
		return;
	}
	findings_add(all, FINDING_OK, "log", "connection log to %s: %" PRIu64 " lines; lost: %" PRIu64 " lines, %" PRIu64 " events",
		     log->destination, log->lines, log->lost_lines, log->lost_events);
}
