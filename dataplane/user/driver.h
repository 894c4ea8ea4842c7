/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_USER_DRIVER_H
#define FL_DATAPLANE_USER_DRIVER_H
/* The in-process driver's own state. */
#include "dataplane/burst/fragments.h"
#include "dataplane/kernel/apply/compiled.h"
#include "dataplane/kernel/apply/seen.h"
#include "dataplane/user/user.h"

enum { USER_IFINDEX = 1 }; /* of the one link */

/* What a burst reads once, at its start. Immutable while it is published. */
struct user_snapshot {
	struct lb_tables tables; /* with this config */
	struct lb_config config;
	uint32_t old_groups; /* LB_ENV_OLD_GROUPS */
	bool directs;        /* a service has had servers */
};

struct user_peer {
	uint32_t vtep_be;
	uint16_t mtu; /* as tables_set_mtu takes it */
};

/* Digests of what the last apply wrote, so that the next one skips the scans of tables that stay. Zeros: not known. */
struct user_written {
	uint64_t ways_in, frontends, kept_pools;
	uint64_t pools[LB_POOLS_MAX];
};

struct user {
	uint64_t rcu_domain; /* only its address, which is the driver's, is used (rcu.h) */

	/* Workers read these. */
	const struct user_snapshot *snapshot;
	struct user_options options;
	struct routes routes;
	struct fragments *fragments;
	struct lb_floods *floods;
	struct lb_redirect_bucket *redirects;
	struct user_snapshot snapshots[2];
	struct fairlead_worker *workers; /* a list that only grows */

	void *memory;
	size_t memory_size;
	struct lb_tables layout;
	struct lb_tables view; /* the part of layout that is in use */
	struct tables *tables;
	struct seen seen;
	struct compiled compiled;
	struct user_peer *peers;
	uint32_t peer_count;
	uint64_t kept_pools[LB_POOLS_MAX / 64];
	struct user_written written;
	bool directs;
	bool collected; /* servers' entries may have been freed since the last grace period */

	uint32_t groups, groups_min, old_groups; /* of the flow table */
	uint32_t next_part;                      /* of the sweep */
	uint64_t swept_ns, imported;

	/* A counter is its base plus the workers' counts, because only a worker may write its own. */
	struct lb_backend_counters *backend_bases;
	struct lb_task_counters *server_bases;
};

static inline struct user *user_of(struct dataplane *dp)
{
	return (struct user *)(void *)dp;
}

/* memory.c: reserves address space for all tables. Only pages that are written take memory. */
int user_memory_reserve(struct user *u);
void user_memory_release(struct user *u);
/* Tells the kernel how much of the flow table is in use now. No reader uses the rest. */
void user_memory_fit_flows(struct user *u);

/* driver.c: publishes a new snapshot if anything in it has changed, and then waits for a grace period. */
void user_publish(struct user *u);

/* apply.c */
void user_server_added(void *user, uint32_t id);
bool user_set_servers(struct dataplane *dp, const struct dp_service *services, uint32_t count);
int user_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied, struct error *error);

/* flows.c: moves the flows to so many groups, or goes on with an earlier move. */
void user_flows_resize(struct user *u, uint32_t groups);
/* How many groups may hold flows. */
uint32_t user_flows_groups(const struct user *u);
/* As dataplane_ops.open_flows. */
int user_flows_open(struct dataplane *dp, size_t imports, struct copies *copies);
/* Expires flows, and fits the table to their number. */
void user_flows_work(struct user *u, uint64_t now_ns);

/* counters.c: as tables_on_move's callback; a server's entry is new. */
void user_counters_move(void *user, uint32_t from, uint32_t to);
void user_counters_clear_server(struct user *u, uint32_t id);

/* worker.c */
void user_workers_free(struct user *u);
#endif
