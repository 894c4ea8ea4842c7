// SPDX-License-Identifier: BSD-2-Clause
/*
 * The key of the flows' copies. It owes nothing to the key of the flow hash, whose results clients can observe. Like a ring it
 * passes from leader to leader, and is not in the store.
 */
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"

void mesh_sync_key_begin(struct mesh_table *table, const Fl__MeshUpdate *inherited)
{
	arc4random_buf(table->sync_key, sizeof(table->sync_key));
	for (size_t i = 0; inherited && i < inherited->n_services; i++) {
		const Fl__MeshPool *pool = inherited->services[i]->pool;

		if (pool && pool->sync_key.len == sizeof(table->sync_key))
			memcpy(table->sync_key, pool->sync_key.data, sizeof(table->sync_key));
	}
}

/* A node that has not described itself has had no mesh either. */
static bool is_known_to_all(const struct store_view *view)
{
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		if (node->description && node->description->balancing_level < BALANCING_SYNC_KEY_LEVEL)
			return false;
	return true;
}

void mesh_sync_key_follow(struct mesh_table *table)
{
	const bool tells = is_known_to_all(table->view);

	if (tells != table->tells_sync_key)
		mesh_pools_mark(table, false);
	table->tells_sync_key = tells;
}
