/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_DPDK_FLOW_SIDE_H
#define FL_PERF_DPDK_FLOW_SIDE_H
/*
 * The decision with its flow table, which the DPDK forwarder has no use for: the host build, on a node that
 * runs the task itself. A burst's buckets are asked for ahead, which one packet at a time (BPF) cannot do.
 */
#include <rte_mbuf.h>
#include <stdbool.h>

#include "lbtables/lb_tables.h"

enum { FLOW_SIDE_BURST = 32 }; /* frames at most */

struct flow_side;

struct flow_side *flow_side_open(struct lb_tables *tables); /* NULL: no memory */
/* Returns how many frames found or opened their flow and are rewritten for the task. */
uint32_t flow_side_burst(struct flow_side *s, struct rte_mbuf **frames, uint32_t count);
#endif
