/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PKTGEN_REPORT_H
#define FL_PERF_PKTGEN_REPORT_H
/* The generator's results: printed as they come, and collected as JSON. plan has the length of the frames. */
#include <jansson.h>

#include "perf/pktgen_options.h"
#include "perf/pktgen_search.h"

struct pktgen_report {
	const struct pktgen_options *options;
	json_t *root, *trials;
};

/* Checks that the JSON file can be written. False: it has printed why not. */
bool pktgen_report_begin(struct pktgen_report *r, const struct pktgen_options *options);
void pktgen_report_run(struct pktgen_report *r, const struct pktgen_plan *plan, const struct pktgen_trial *trial);
/* One trial of a search; then its result. */
void pktgen_report_trial(struct pktgen_report *r, const struct pktgen_plan *plan, const struct pktgen_trial *trial);
void pktgen_report_search(struct pktgen_report *r, const struct pktgen_plan *plan, const struct pktgen_search *search);
/* Writes the JSON file and frees the report. complete: no signal or error has cut the runs short. */
bool pktgen_report_end(struct pktgen_report *r, bool complete);
#endif
