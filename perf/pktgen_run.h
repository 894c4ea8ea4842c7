/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PKTGEN_RUN_H
#define FL_PERF_PKTGEN_RUN_H
/* Runs a trial on all of EAL's lcores. Lcore i sends and receives on queue i of the started ports. */
#include <stdatomic.h>

#include "perf/pktgen_options.h"
#include "perf/pktgen_search.h"

struct pktgen_ports {
	uint16_t tx, rx;
	struct rte_mempool *pool;
};

struct pktgen_load {
	double rate, seconds; /* rate 0: unlimited */
	uint64_t count, window;
	uint32_t wait_ms;
};

struct pktgen_run;

/* NULL: no memory. The flag ends a trial early. */
struct pktgen_run *pktgen_run_open(const struct pktgen_ports *ports, const atomic_bool *stopping);
void pktgen_run_trial(struct pktgen_run *run, const struct pktgen_plan *plan, const struct pktgen_load *load,
		      struct pktgen_trial *out);
void pktgen_run_close(struct pktgen_run *run);
#endif
