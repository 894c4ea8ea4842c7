/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_USER_WORKER_H
#define FL_DATAPLANE_USER_WORKER_H
/* One thread's state for bursts. */
#define LB_ENV_TASKS 1
#include "dataplane/burst/env.h"
#include "dataplane/user/driver.h"

struct next_hop {
	uint64_t route; /* routes.h */
	uint32_t mtu;   /* 0: the link's */
};

struct forwarder {
	struct lb_env env;
	struct user *user;
	struct next_hop hop; /* the last lookup's */
};

/* A closed worker stays in the driver's list, with its counters, until the next one is opened in its place. */
struct fairlead_worker {
	struct forwarder forwarder;
	struct fairlead_worker *next;
	bool open;
	struct burst_search search;
	struct lb_reason_counters other_reasons;
	struct dpdk_director_counters director_counters;
	struct lb_outcome_counters outcomes[LB_SERVERS_MAX];
	/* A struct dpdk_counters follows. */
};

static inline struct dpdk_counters *user_worker_counters(struct fairlead_worker *worker)
{
	return (struct dpdk_counters *)(worker + 1);
}

#define USER_FOR_EACH_WORKER(u, w) \
	for (struct fairlead_worker *w = __atomic_load_n(&(u)->workers, __ATOMIC_ACQUIRE); (w); (w) = (w)->next)
#endif
