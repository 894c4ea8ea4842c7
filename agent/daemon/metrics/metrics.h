/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_METRICS_METRICS_H
#define FL_AGENT_DAEMON_METRICS_METRICS_H
/*
 * /metrics of a daemon: its data plane, its containers, its cluster.
 *
 *   Prometheus --HTTP--> server's thread --"what is it now?"--> the loop: copies counters, holds a view of the store
 *                            `<-- prints all of it, and the data plane's maps --'
 *
 * So a scrape costs the loop some microseconds, however much there is to print. Where the loop does not answer in
 * time, the page has the data plane alone, and fairlead_daemon_answers is 0.
 */
#include <uv.h>

#include "agent/metrics/data_plane.h"
#include "agent/worker/worker.h"
#include "control/engine/cluster/engine.h"
#include "agent/daemon/metrics/cluster_counters.h"

struct metrics;

/* All that is pointed to must outlive metrics_close. */
struct metrics_options {
	uv_loop_t *loop;
	const char *address; /* HOST:PORT */
	struct data_plane_metrics data_plane;
	const struct engine *engine;
	const char *cluster_id; /* "" while the node is in none */
	const struct cluster_counters *counters;
	struct worker *worker;
};
int metrics_open(const struct metrics_options *options, struct metrics **out, struct error *error);
/* Its handle closes with the loop's next turn. NULL is fine. */
void metrics_close(struct metrics *metrics);
#endif
