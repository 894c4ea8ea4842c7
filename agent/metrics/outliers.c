/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/outliers.h"

#include "agent/metrics/page.h"
#include "dataplane/outliers/report.h"

static void print_row(FILE *page, const char *family, uint64_t value, const struct outlier_row *row, const struct names *names)
{
	const struct names_backend *server = names_server_of(names, row->service, row->address, row->port);

	if (row->has_option)
		page_count(page, family, value, "service", row->service, "task",
			   ip_endpoint_text(server ? server->address : row->address, row->port).text, NULL);
}

void outlier_metrics_print(FILE *page, const struct names *names, const char *run_dir, struct ledger *ledger)
{
	static const char ejected[] = "fairlead_task_ejected", ejections[] = "fairlead_task_ejections_total";
	struct outlier_report report = outlier_report_read(run_dir);

	if (report.count)
		page_family(page, ejected, PAGE_GAUGE,
			    "Whether the backend is ejected, because it refuses or ignores new connections.");
	for (size_t i = 0; i < report.count; i++)
		print_row(page, ejected, report.rows[i].ejected, &report.rows[i], names);
	if (report.count)
		page_family(page, ejections, PAGE_COUNTER, "Times that the backend was ejected.");
	for (const struct outlier_row *row = report.rows; report.count && row < report.rows + report.count; row++) {
		const uint64_t series = ledger_series(ejections, row->service, ip_endpoint_text(row->address, row->port).text);
		uint64_t total = row->ejections;

		if (ledger_book(ledger, series, 0, &total, 1))
			print_row(page, ejections, total, row, names);
	}
	outlier_report_free(&report);
}
