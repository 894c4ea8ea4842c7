/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/verdicts.h"

#include <string.h>

#include "agent/mesh/server_list.h"
#include "agent/metrics/page.h"
#include "lbtables/lb_reason_text.h"

struct verdict_family {
	const char *name, *help;
};

/* families: one for the counters named drop_*, after one for all others. */
static void print_counts(FILE *page, const struct verdict_family families[2], const struct reason_count *counts, int count)
{
	static const char drop[] = "drop_";

	for (int drops = 0; drops < 2; drops++) {
		page_family(page, families[drops].name, PAGE_COUNTER, families[drops].help);
		for (const struct reason_count *c = counts; c < counts + count; c++) {
			const char *name = lb_reason_name(c->reason);

			if ((strncmp(name, drop, strlen(drop)) == 0) == drops)
				page_count(page, families[drops].name, c->packets, drops ? "reason" : "verdict",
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
	struct lb_reason_counters ipv6;
	const bool has_ipv6 = dp_view_tables(view)->ipv6.config && !dp_view_reasons6(view, &ipv6);
	struct reason_count counts[LB_MORE_REASON_END];
	const int count = server_list_reasons(view, counts);
	int count6 = 0;

	if (count < 0)
		return;
	print_counts(page, both, counts, count);
	if (!has_ipv6)
		return;
	for (int i = 0; i < count; i++)
		if (counts[i].reason < LB_REASON_COUNT)
			counts[count6++] = (struct reason_count){.reason = counts[i].reason, .packets = ipv6.packets[counts[i].reason]};
	print_counts(page, only6, counts, count6);
}
