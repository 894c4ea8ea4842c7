/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_IN_PROCESS_H
#define FL_PERF_CONNECTIONS_IN_PROCESS_H
/*
 * A balancer whose programs this process runs. Its time is that above an empty program on the same frames.
 *
 *   frames --> a core, by their hash --> XDP, DPDK or the peer --passed--> tc
 */
#include "perf/connections/balancer.h"

/* Call network_add_uplink first. 0 or a negative errno. */
int in_process_open(const struct plan *plan, const struct side_plan *side, const struct bench_case *c, struct balancer **out);
#endif
