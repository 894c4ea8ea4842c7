/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/verdicts.h"

#include <string.h>

#include "agent/metrics/page.h"
#include "lbtables/lb_reason_text.h"

struct verdict_family {
	const char *name, *help;
};

/* families: one for the counters named drop_*, after one for all others. */
static void print_counts(FILE *page, const struct verdict_family families[2], const struct lb_reason_counters *counts, uint32_t end,
			 bool has_servers)
{
	static const char drop[] = "drop_";

	for (int drops = 0; drops < 2; drops++) {
		page_family(page, families[drops].name, PAGE_COUNTER, families[drops].help);
		for (uint32_t reason = 0; reason < end; reason++) {
			const char *name = lb_reason_name(reason);

			if (lb_reason_is_listed(reason, has_servers) && (strncmp(name, drop, strlen(drop)) == 0) == drops)
				page_count(page, families[drops].name, counts->packets[reason], drops ? "reason" : "verdict",
					   drops ? name + strlen(drop) : name, NULL);
		}
	}
}

void verdict_metrics_print(FILE *page, const struct dp_view *view)
{
	static const struct verdict_family both[] = {
	    {"fairlead_packets_total",
	     "What became of packets, and of sockets that asked for a service, in the words of `fairlead counters`."},
	    {"fairlead_dropped_packets_total", "Packets that the mesh dropped, in the words of `fairlead counters`."}};
	static const struct verdict_family only6[] = {
	    {"fairlead_ipv6_packets_total", "The IPv6 share of fairlead_packets_total."},
	    {"fairlead_ipv6_dropped_packets_total", "The IPv6 share of fairlead_dropped_packets_total."}};
	const struct lb_tables *tables = dp_view_tables(view);
	struct lb_reason_counters all, ipv6;

	if (dp_view_reasons(view, &all, &ipv6))
		return;
	print_counts(page, both, &all, LB_REASON_COUNT, tables->director.director);
	if (tables->ipv6.config)
		print_counts(page, only6, &ipv6, LB_REASON_DIRECTOR_FIRST, false);
}
