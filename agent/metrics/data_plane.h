/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_DATA_PLANE_H
#define FL_AGENT_METRICS_DATA_PLANE_H
/*
 * What this node's data plane counts, as `fairlead counters` and `fairlead backends` read it: from the pinned
 * maps, which are open only while a page is made. Any thread.
 */
#include <stdint.h>
#include <stdio.h>

#include "agent/metrics/ledger.h"

struct data_plane_metrics {
	const char *pin_dir, *run_dir; /* as dp_view_open has them */
	/* The rest begins as 0. Open connections by the task's number, and when they were counted. */
	uint32_t *open;
	uint64_t open6; /* those of IPv6 clients */
	int64_t counted_ms;
	struct ledger ledger;
};
void data_plane_metrics_release(struct data_plane_metrics *metrics);

/* For struct metrics_source; context: struct data_plane_metrics *. Where no data plane is attached,
 * fairlead_dataplane_attached is 0 and the rest is missing. */
void data_plane_print(void *context, FILE *page);
/* Without each backend's histogram. */
void data_plane_print_brief(void *context, FILE *page);

/* For each task of this node, and each backend of a virtual IP: a number that names it, its open connections, and all so far.
 * task: its ID; "" at a virtual IP, or if it is not known. */
typedef void connections_visitor(void *context, const char *service, const char *task, uint64_t series, uint64_t open,
				 uint64_t total);
/* False: the tables cannot be read. */
bool data_plane_connections(const char *pin_dir, const char *run_dir, connections_visitor *each, void *context);
#endif
