/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_TASKS_H
#define FL_AGENT_MESH_TASKS_H
/* This node's tasks, as its part in the mesh knows them (struct mesh_local, plan.h): also for
 * a while after they have ended, because other nodes hear of that at other moments. */
#include "agent/mesh/plan.h"
#include "agent/network/network.h"

struct mesh_tasks {
	struct mesh_local *items;
	size_t count;
};

struct mesh_local *mesh_tasks_find(const struct mesh_tasks *tasks, const char *task_id);
/* That or a new one; what it pointed to may have moved. NULL: no memory. */
struct mesh_local *mesh_tasks_put(struct mesh_tasks *tasks, const char *task_id);
/* Its link on the ingress network, by the host's side of its veth. It runs, or will. -EINVAL, -ENOMEM. */
int mesh_tasks_set(struct mesh_tasks *tasks, const char *task_id, const char *interface,
		   const struct network_link *link);
/* Its ports on this node alone, copied. -ENOENT: it is not known; -ENOMEM. */
int mesh_tasks_publish(struct mesh_tasks *tasks, const char *task_id, const struct dp_port *ports,
		       size_t count);
/* Its links on overlay networks; once. -ENOMEM. */
int mesh_tasks_join(struct mesh_local *task, const struct network_plan *plan);
/* Those that ended before; whether there were any. */
bool mesh_tasks_forget(struct mesh_tasks *tasks, uint64_t before);
void mesh_tasks_clear(struct mesh_tasks *tasks);
/* A list of its own, whose items point to the same: free() gives it back. NULL: no memory. */
struct mesh_local *mesh_tasks_copy(const struct mesh_tasks *tasks);

/* The way and the names that each task in a copy has once the state is in force; and that it is. */
void mesh_tasks_plan_ways(struct mesh_local *copy, size_t count, const struct mesh_state *state,
			  const char *node_id);
void mesh_tasks_take_ways(struct mesh_tasks *tasks, const struct mesh_local *copy, size_t count);
#endif
