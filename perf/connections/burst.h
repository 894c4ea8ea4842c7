/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_BURST_H
#define FL_PERF_CONNECTIONS_BURST_H
/* The DPDK forwarder in place of XDP. Only fairlead-bench-dpdk links burst.c. */
#include "perf/connections/frame.h"

struct burst;
struct node;

struct burst_stage {
	/* One for each thread, over the node's tables. NULL: DPDK has no memory for it, or does not start. */
	struct burst *(*open)(struct node *node);
	/* From io->in to io->out, with XDP's verdicts. *ns: this thread's CPU time. 0 or a negative errno. */
	int (*run)(struct burst *b, struct driver_io *io, enum driver_slot slot, uint32_t count, uint64_t now_ns, double *ns);
	void (*close)(struct burst *b);
};

extern const struct burst_stage burst_stage;
#endif
