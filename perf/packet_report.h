/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_REPORT_H
#define FL_PERF_PACKET_REPORT_H
/* A run's figures, for people and as JSON. */
#include <stdio.h>

#include "perf/harness.h"
#include "perf/packet_cases.h"
#include "perf/packet_memory.h"

struct packet_figures {
	struct harness_spread gross, floor,
	    net;          /* ns; floor: the empty program on the same packets */
	struct harness_spread ratio; /* of an IPv6 case's net time to its twin's, round by round */
	uint64_t evicted; /* flows that gave way to others, all rounds */
	bool skipped;
};

/* (of + sign * other) / to, of cases' net times by their names. other may be NULL.
 * to: also "read" for the random read, or NULL for 1 ns. */
struct packet_ratio {
	const char *name, *text, *of, *other, *to;
	int sign;
};
enum { PACKET_RATIOS = 27 };
extern const struct packet_ratio packet_ratios[PACKET_RATIOS];

struct packet_report {
	struct harness_machine machine;
	int cpu;
	uint32_t rounds, repeat, flows, buckets;
	double busy_limit;
	uint32_t busy_rounds;         /* before which the machine was busier than that */
	struct harness_spread busy;   /* percent */
	struct harness_spread bare;   /* the empty program without driver */
	struct harness_spread read;   /* one random read in as much memory as the flow table has */
	uint32_t case_count;
	const struct packet_case *kinds;
	struct packet_figures *cases; /* the caller's */
	struct harness_spread ratios[PACKET_RATIOS];
	bool ratio_known[PACKET_RATIOS];
	bool memory_known;
	struct packet_memory memory;
};

void packet_report_print(const struct packet_report *r, FILE *out);
void packet_report_json(const struct packet_report *r, FILE *out);
#endif
