/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_BACKEND_H
#define FL_AGENT_METRICS_BACKEND_H
/* A scrape's row for a backend that this node leads connections to, or for a task of this node. A server has both. */
#include "agent/mesh/server_list.h"
#include "lbtables/frontend/lb_outcome_types.h"

enum backend_sight { BACKEND_SEES_NOTHING, BACKEND_SEES_CLIENTS, BACKEND_SEES_REPLIES };

struct backend_counts {
	struct lb_task_counters task;
	struct lb_outcomes outcomes;
};

struct backend {
	const char *service, *node; /* node "": not known */
	const char *forward;        /* a server's as a task; else NULL */
	char name[SERVER_NAME_SIZE];
	bool unresolved; /* the way to its node is not known */
	bool replies_bypass;
	uint8_t sight;  /* enum backend_sight: which outcomes this node knows */
	uint64_t entry; /* tells it from other rows with the same labels (ledger.h) */
	uint64_t open;
	struct lb_backend_counters led;
	struct backend_counts *counts; /* of a task; else NULL */
};
#endif
