/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/node_names.h"

#include <string.h>

#include "control/base/log.h"

static struct in6_addr address6_at(ProtobufCBinaryData bytes, size_t i)
{
	struct in6_addr address = {0};

	if (i < bytes.len / sizeof(address))
		memcpy(&address, bytes.data + i * sizeof(address), sizeof(address));
	return address;
}

static void add_node(struct log_nodes *names, const Fl__MeshNode *node)
{
	log_nodes_add_id(names, node->id, node->name);
	for (size_t i = 0; i < node->n_addresses; i++)
		log_nodes_add_address(names, ip_address_of4((struct in_addr){node->addresses[i]}), node->name);
	for (size_t i = 0; i < node->addresses6.len / sizeof(struct in6_addr); i++)
		log_nodes_add_address(names, ip_address_of6(address6_at(node->addresses6, i)), node->name);
	log_nodes_add_vtep(names, (struct in_addr){node->vtep}, address6_at(node->vtep6, 0), node->name);
}

void mesh_node_names_follow(const struct mesh_state *state, const Fl__MeshUpdate *update)
{
	struct log_nodes names = {0};

	if (!log_is_open() || !update->n_nodes)
		return;
	for (size_t i = 0; i < state->nodes.count; i++)
		add_node(&names, mesh_state_node_at(state, i));
	log_use_nodes(&names);
}
