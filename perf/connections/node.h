/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_NODE_H
#define FL_PERF_CONNECTIONS_NODE_H
/*
 * A Fairlead node with one service of servers: the production programs over maps of their own, in simulated time.
 *
 *   clients --> 192.0.2.1:8000, or a cluster's 192.0.2.200 --> servers 203.0.113.1 and on, behind the router (perf/network.h)
 */
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/object.h"
#include "perf/connections/clock.h"
#include "perf/connections/plan.h"

/* Zeros are a closed one. */
struct node {
	struct simulated_clock clock;
	struct object objects[OBJECT_COUNT];
	struct xdp_maps maps;
	struct traffic_service service;
	int xdp, tc; /* the programs at the uplink; negative: not loaded */
	uint64_t swept_s;
	uint32_t next_group;
};

/* 0 or a negative errno. Close it after a failure too. */
int node_open(struct node *node, const struct side_plan *side, const struct bench_case *c);
void node_close(struct node *node);
/* Sets the programs' clock, and sweeps each second as the daemon does. Returns the sweeps' CPU time in ns. */
double node_advance(struct node *node, uint64_t now_ns);
/* "drop_x 3, drop_y 1", by the programs' counters. */
void node_describe_drops(const struct node *node, char *text, size_t size);
#endif
