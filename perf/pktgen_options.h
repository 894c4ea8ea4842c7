/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PKTGEN_OPTIONS_H
#define FL_PERF_PKTGEN_OPTIONS_H
/* The command line of `fairlead-bench pktgen`. */
#include "perf/pktgen_frames.h"

enum { PKTGEN_SIZES_MAX = 16, PKTGEN_CORES_MAX = 16 };

struct pktgen_options {
	struct pktgen_plan plan; /* without length, source MAC and mark */
	const char *device, *receive, *json;
	char *eal;
	uint16_t lengths[PKTGEN_SIZES_MAX];
	uint32_t length_count, cores, wait_ms;
	double rate, seconds;   /* rate 0: unlimited */
	uint64_t count, window; /* UINT64_MAX: no limit */
	bool search;
	double loss_percent, resolution_percent;
};

/* Returns -1 to go on, else the exit status: it has then printed the help or a complaint. */
int pktgen_options_parse(int argc, char **argv, struct pktgen_options *o);
#endif
