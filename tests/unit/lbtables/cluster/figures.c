// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/figures.h"

#include <inttypes.h>
#include <stdio.h>

static const char *const limit_names[LIMITS] = {
    [LIMIT_STALE_SOCKET] = "stale socket",
    [LIMIT_RESET_DELAYED] = "reset delayed",
    [LIMIT_FORGOTTEN] = "evicted and stalled",
    [LIMIT_FORGOTTEN_RESET] = "handshake evicted and reset",
};

const char *fault_name(enum fault fault)
{
	static const char *const names[FAULTS] = {
	    [FAULT_RESET] = "reset",           [FAULT_STALLED] = "stalled", [FAULT_NOT_RESET] = "not reset",
	    [FAULT_NOT_OPENED] = "not opened", [FAULT_CROSSED] = "crossed", [FAULT_UDP_SILENT] = "UDP unanswered",
	    [FAULT_CORRUPT] = "corrupt",       [FAULT_LOOP] = "loops",      [FAULT_UNBOUNDED] = "unbounded floods",
	    [FAULT_LEAK] = "leaked flows",
	};

	return names[fault];
}

uint64_t figures_faults(const struct figures *f)
{
	uint64_t sum = 0;

	for (int i = 0; i < FAULTS; i++)
		sum += f->faults[i];
	return sum;
}

void figures_add(struct figures *sum, const struct figures *f)
{
	for (int i = 0; i < FAULTS; i++)
		sum->faults[i] += f->faults[i];
	sum->changes += f->changes;
	sum->opened += f->opened;
	sum->opened6 += f->opened6;
	sum->translated += f->translated;
	sum->twins += f->twins;
	for (int i = 0; i < LIMITS; i++)
		sum->limits[i] += f->limits[i];
	sum->segments += f->segments;
	sum->arrived += f->arrived;
	sum->extra_hops += f->extra_hops;
	if (f->extra_hops_worst > sum->extra_hops_worst)
		sum->extra_hops_worst = f->extra_hops_worst;
	sum->udp_flows += f->udp_flows;
	sum->udp_moved += f->udp_moved;
	sum->strays += f->strays;
	sum->stray_hops += f->stray_hops;
	sum->stray_answers += f->stray_answers;
}

static double ratio(uint64_t part, uint64_t whole)
{
	return whole ? (double)part / (double)whole : 0;
}

void figures_print(const struct figures *f, const char *name)
{
	printf("%-14s %" PRIu64 " changes: lost %" PRIu64 " of %" PRIu64 "; extra hops %.2f, worst %" PRIu64
	       "; %.2f %% of packets waited; UDP: %" PRIu64 " moves in %" PRIu64 " flows; %.2f hops a stray",
	       name, f->changes, f->faults[FAULT_RESET] + f->faults[FAULT_STALLED], f->opened, ratio(f->extra_hops, f->arrived),
	       f->extra_hops_worst, 100 * ratio(f->segments - f->arrived, f->segments), f->udp_moved, f->udp_flows,
	       ratio(f->stray_hops, f->strays));
	printf("; IPv6: %" PRIu64 " opened, %" PRIu64 " translated, %" PRIu64 " beside a twin", f->opened6, f->translated,
	       f->twins);
	for (int i = 0; i < LIMITS; i++)
		if (f->limits[i])
			printf("; (%s %" PRIu64 ")", limit_names[i], f->limits[i]);
	for (int i = 0; i < FAULTS; i++)
		if (f->faults[i])
			printf("; %s %" PRIu64, fault_name((enum fault)i), f->faults[i]);
	printf("\n");
}
