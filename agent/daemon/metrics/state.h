/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_METRICS_STATE_H
#define FL_AGENT_DAEMON_METRICS_STATE_H
/* What the loop hands to the thread that makes a page: nothing of it changes any more. */
#include <stdio.h>

#include "agent/container/runtime.h"
#include "agent/dns/dns.h"
#include "agent/image/jobs.h"
#include "control/api/errors.h"
#include "agent/daemon/metrics/cluster_counters.h"
#include "dataplane/dns_port.h"

struct node_state {
	double loop_delay_s;
	int event_listeners;
	uint64_t events, running, paused, stopped; /* the last three: containers */
	struct runtime_counters runtime;
	struct image_jobs_counters images;
	struct dns_counters dns;
	struct dp_dns_counters kernel_dns; /* the thread fills it in */

	enum api_swarm_state swarm;
	char node_id[ID_SIZE], cluster_id[ID_SIZE];
	/* Of a manager; NULL: it is none. Held. */
	const struct store_view *view;
	bool leads;
	struct raft_status raft;
	struct histogram commit_times;
	struct cluster_counters cluster;
};

/* engine.c: what dockerd says of itself, by its names. */
void engine_print(FILE *page, const struct node_state *state);
/* cluster.c */
void cluster_print(FILE *page, const struct node_state *state);
/* tasks.c */
void tasks_print(FILE *page, const struct store_view *view);
#endif
