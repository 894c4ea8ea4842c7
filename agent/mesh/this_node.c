/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/this_node.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int mesh_this_node_set_id(struct mesh_this_node *node, const char *id, struct in_addr vtep)
{
	char *copy = id ? strdup(id) : NULL;

	if (id && !copy)
		return -ENOMEM;
	free(node->id);
	node->id = copy;
	node->vtep = vtep;
	return 0;
}

int mesh_this_node_set_addresses(struct mesh_this_node *node, const struct in_addr *addresses,
				 size_t count)
{
	struct in_addr *copy = addresses ? calloc(count + 1, sizeof(*copy)) : NULL;

	if (addresses && !copy)
		return -ENOMEM;
	if (count)
		memcpy(copy, addresses, count * sizeof(*copy));
	free(node->addresses);
	node->addresses = copy;
	node->address_count = count;
	return 0;
}

struct mesh_self mesh_this_node_self(const struct mesh_this_node *node)
{
	return (struct mesh_self){.node_id = node->id,
				  .vtep = node->vtep,
				  .tunnel = node->tunnel.s_addr ? node->tunnel : node->vtep,
				  .addresses = node->addresses,
				  .address_count = node->address_count,
				  .addresses6 = &node->addresses6,
				  .tasks = node->tasks.items,
				  .task_count = node->tasks.count,
				  .rules = &node->rules};
}

void mesh_this_node_clear(struct mesh_this_node *node)
{
	mesh_tasks_clear(&node->tasks);
	free(node->id);
	free(node->addresses);
	access_rules_free(&node->rules);
	*node = (struct mesh_this_node){0};
}
