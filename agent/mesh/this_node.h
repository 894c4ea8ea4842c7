/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_THIS_NODE_H
#define FL_AGENT_MESH_THIS_NODE_H
/* What this node knows of itself, kept for its plans (struct mesh_self, plan.h). Zeros: nothing. */
#include "agent/mesh/tasks.h"

struct mesh_this_node {
	char *id;                    /* NULL: in no cluster */
	struct in_addr vtep, tunnel; /* tunnel 0: the same as vtep */
	struct in_addr *addresses;   /* its others; NULL: nobody has said */
	size_t address_count;
	struct address6_list addresses6;
	struct access_rules rules;
	struct mesh_tasks tasks;
};

/* Both copy what they are given. -ENOMEM: all is as it was. */
int mesh_this_node_set_id(struct mesh_this_node *node, const char *id, struct in_addr vtep);
int mesh_this_node_set_addresses(struct mesh_this_node *node, const struct in_addr *addresses,
				 size_t count);
/* Good until the node or its tasks change. */
struct mesh_self mesh_this_node_self(const struct mesh_this_node *node);
void mesh_this_node_clear(struct mesh_this_node *node);
#endif
