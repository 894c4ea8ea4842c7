/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_REPORT_H
#define FL_PERF_LOAD_REPORT_H
/* The table and the JSON of `fairlead-bench load`. Both have the same notes; unknown is "-" or null. */
#include <stdio.h>

#include "perf/load_plan.h"
#include "perf/load_result.h"

/* A target in one mode. A row without rounds is left out. */
struct load_row {
	const struct load_target *target;
	enum load_mode mode;
	struct load_result result;
	unsigned int rounds;
	bool interrupted;
	double rates[LOAD_ROUNDS_MAX]; /* reporting sorts them */
};

/* Rows of one mode must be adjacent. */
void load_report_print(const struct load_plan *plan, struct load_row *rows, unsigned int count);
/* 0 or -1 */
int load_report_json(const struct load_plan *plan, struct load_row *rows, unsigned int count, FILE *out);
#endif
