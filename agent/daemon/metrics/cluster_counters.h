/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_METRICS_CLUSTER_COUNTERS_H
#define FL_AGENT_DAEMON_METRICS_CLUSTER_COUNTERS_H
/*
 * What a manager counts of its cluster as entries are applied. Tasks are the leader's to count, so that sums
 * over managers are right. The loop's thread.
 */
#include "control/base/histogram.h"
#include "control/base/id.h"
#include "control/store/store.h"
#include "raft/core/core.h"

/* Of a service's tasks. */
struct service_counters {
	char id[ID_SIZE];
	uint64_t failed, restarted;
};

struct cluster_counters {
	struct histogram placement;        /* from pending to assigned */
	struct histogram start;            /* from new to running */
	struct service_counters *services; /* that had a failure */
	size_t service_count;
	uint64_t leader; /* raft's id of who leads, or led last; 0: nobody yet */
	uint64_t leader_changes;
};

/* view: with the entry. now: by manager_now. */
void cluster_count(struct cluster_counters *counters, const struct store_view *view,
		   const struct store_result *result, int64_t now);
void cluster_count_leader(struct cluster_counters *counters, const struct raft_status *status);
void cluster_counters_release(struct cluster_counters *counters);
/* Of its own memory; -ENOMEM. */
int cluster_counters_copy(const struct cluster_counters *counters, struct cluster_counters *out);
#endif
