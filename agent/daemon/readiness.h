/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_READINESS_H
#define FL_AGENT_DAEMON_READINESS_H
/*
 * Reports "ready" once the node could stand in for a peer: it has its address, its servers are in force, and it has the peers'
 * flows. Whoever reboots one node after the other relies on that. A node without servers is ready at once.
 */
#include "agent/daemon/this_node.h"

struct readiness {
	uv_timer_t timer;
	const struct node *node;
	uint64_t began_at;
	uint64_t reaches_peers_at; /* at the latest, if its address has come late */
	bool has_explained;
};

void readiness_start(struct readiness *readiness, const struct node *node);
/* Before the node closes. */
void readiness_stop(struct readiness *readiness);
#endif
