/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DIRECTOR_INTERNAL_H
#define FL_AGENT_DIRECTOR_INTERNAL_H
#include "agent/director/director.h"
#include "agent/static/mesh_file.h"
#include "agent/supervisor/supervisor.h"
#include "dataplane/library/pace.h"
#include "dataplane/outliers/filter.h"
#include "dataplane/slow_start.h"

/* One service with servers. */
struct pool {
	char *id;
	Fl__MeshPool *told;
	struct mesh *file;    /* with its only service. NULL: this release cannot read it */
	bool is_directed;     /* by this node */
	bool is_proposed;     /* so the leader has yet to choose its copiers */
	bool is_reply_only;   /* as in struct static_service; pools_compose sets it and the next two */
	uint32_t group;       /* of the services that share floating sources; 0: it is in none */
	uint32_t service;     /* if is_directed or is_reply_only: its index in the mesh */
	uint64_t leaves_at;   /* the leader has dropped this director, which goes on until then; 0: it has not */
	struct error problem; /* why there is no file */
};

struct director {
	struct director_setup setup;
	const struct mesh_state *state; /* NULL before the first mesh */
	char node_id[64];
	struct in_addr vtep;
	const char *uplink;

	struct pool *pools; /* all of the cluster's, by ID */
	size_t pool_count;
	const struct mesh *mesh; /* in force: the supervisor's, or an empty one */
	struct host host;
	struct overrides told;                     /* the cluster's */
	uint64_t watched;                          /* a digest of what the outliers have */
	struct error port_warning, limits_warning; /* as last logged */

	/* Open from the first pool on. */
	char *own_dir;
	struct local_command *commands; /* whose answers wait for the next save */
	size_t command_count;
	struct supervisor *supervisor;
	struct outliers *outliers;
	int events, addresses, control;
	uv_poll_t poll;
	uv_timer_t timer;
	int handles;
	struct pace pace;
	struct ramps ramps;
	bool is_stale; /* by a verdict, which waits for the pace */

	uint64_t in_force;
	uint64_t saved_version;               /* it counts as in force once its new addresses have been probed */
	uint64_t probed_ms;                   /* when they have; 0: none is waiting */
	uint64_t saved_change, ending_change; /* of mesh_apply_changes: the last save's, and the last that ended a local override */
	struct {
		Fl__Survey *question;
	} *waiting;
	size_t waiting_count;
};

/* director.c */
/* Ends the overrides of `--local` for these keys. The next apply shows it. */
void director_end_overrides(struct director *d, const struct overrides *decided);

/* pools.c */
bool pool_is_directed_by(const Fl__MeshPool *told, const char *node_id);
bool pool_is_copied_by(const Fl__MeshPool *told, const char *node_id);
/* Sets file, or problem. */
void pool_read(struct pool *pool);
/* Brings pools and mesh to the state. -EAGAIN: as for supervisor_follow. */
int pools_follow(struct director *d);
void pools_clear(struct director *d);

/* compose.c */
/* Makes a mesh of the pools that this node directs and the others of their groups, in their order, with their directors as its
 * nodes. It borrows the services' arrays, and until the state changes the nodes' addresses. The last pool has the settings. */
int pools_compose(const struct director *d, struct pool *pools, size_t count, struct mesh *mesh);
void pools_decompose(struct mesh *mesh);

/* source_groups.c */
struct source_groups {
	bool has[MESH_FLOATING_MAX + 1]; /* by pool.group */
};
/* Sets each pool's group. */
void source_groups_find(struct pool *pools, size_t count, const struct mesh *settings);
/* Those in which a node copies the flows of a service. counts_left: also of one that this node is leaving. */
struct source_groups source_groups_of(const struct pool *pools, size_t count, const char *node_id, bool counts_left);
/* Can the nodes of each group copy flows to each other, without any node getting too many peers? */
bool source_groups_fit(const struct mesh_state *state, const struct pool *pools, size_t count);
/* May a node that does not direct this service with ARP hold one of its sources or its servers' gateway, for another service? */
bool source_is_announced_elsewhere(const struct mesh_state *state, const struct pool *pools, size_t count, const struct pool *pool);

/* plan.c */
void director_plan(void *director, struct dp_plan *plan);

/* answers.c */
void director_answer_waiting(struct director *d);
#endif
