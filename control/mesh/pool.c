// SPDX-License-Identifier: BSD-2-Clause
/* A service's servers, as its directors get them: a mesh file with this service alone. Each director builds its own ring. */
#include "control/mesh/pool.h"

#include <errno.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/message_copy.h"
#include "control/mesh/state.h"
#include "control/mesh/teams.h"
#include "control/scheduler/constraint.h"
#include "control/store/message.h"
#include "control/store/servers.h"

Fl__MeshPool *mesh_pool_make(const struct store_view *view, const Fl__Service *service, json_t *entry, const json_t *copiers)
{
	const Fl__Placement *placement = service->spec->task_template ? service->spec->task_template->placement : NULL;
	AUTO_FREE char **directors = (char **)calloc(store_count(view, STORE_NODE) + 1, sizeof(char *));
	AUTO_JSON json_t *file = servers_file(store_cluster(view) ? store_cluster(view)->spec : NULL);
	AUTO_FREE char *text = json_array_append(json_object_get(file, "services"), entry) ? NULL : json_dumps(file, JSON_COMPACT);
	Fl__MeshPool pool = FL__MESH_POOL__INIT;
	char *chosen[TEAM_SIZE_MAX];
	struct store_iterator nodes;
	const Fl__Node *node;

	if (!directors || !text)
		return NULL;
	pool.file = text;
	pool.overrides = service->server_overrides;
	pool.directors = directors;
	pool.has_is_constrained = pool.is_constrained = placement && placement->n_constraints;
	store_iterate(view, STORE_NODE, &nodes);
	while (pool.is_constrained && (node = store_next(&nodes)))
		if (constraints_match(placement->constraints, placement->n_constraints, node))
			directors[pool.n_directors++] = node->id;
	pool.copiers = chosen;
	for (size_t i = 0; i < json_array_size(copiers); i++)
		chosen[pool.n_copiers++] = (char *)json_string_value(json_array_get(copiers, i));
	/* A node without the flows must not attract the clients, unless no other could stand by. */
	if (pool.n_copiers > 1 && service_balancing(service->spec).announce) {
		pool.has_is_constrained = pool.is_constrained = true;
		pool.directors = chosen;
		pool.n_directors = pool.n_copiers;
	}
	return message_copy(&pool.base);
}

/* A canary without a task that serves leaves its share to the servers. */
static uint32_t share_of_tasks(const struct mesh_service *service, const struct mesh_table *table)
{
	struct mesh_groups groups = mesh_groups_of(table, service->item.id);
	uint32_t share = 0;

	for (uint32_t i = 0; i < service->place_count; i++) {
		const struct mesh_backend *backend = service->places[i];

		if (backend->state != FL__MESH_BACKEND__STATE__ACTIVE || !backend->weight)
			continue;
		share += groups.shares[backend->member.group];
		groups.shares[backend->member.group] = 0;
	}
	return share < BALANCING_SHARE_ALL ? share : BALANCING_SHARE_ALL;
}

static int add_sync_key(Fl__MeshPool *pool, const struct mesh_table *table)
{
	uint8_t *key = malloc(sizeof(table->sync_key));

	if (!key)
		return -ENOMEM;
	memcpy(key, table->sync_key, sizeof(table->sync_key));
	pool->has_sync_key = true;
	pool->sync_key = (ProtobufCBinaryData){sizeof(table->sync_key), key};
	return 0;
}

int mesh_pool_take(struct mesh_service *service, const struct mesh_table *table, const Fl__Service *from)
{
	struct error error = {0};
	AUTO_JSON json_t *entry = from && service_has_pool(from->spec) ? servers_entry(from->spec, &error) : NULL;
	Fl__MeshPool *pool = entry ? mesh_pool_make(table->view, from, entry, json_object_get(table->copiers, from->id)) : NULL;
	int same;

	if (entry ? !pool : error.code == -ENOMEM)
		return -ENOMEM;
	if (pool && table->tells_sync_key && add_sync_key(pool, table)) {
		fl__mesh_pool__free_unpacked(pool, NULL);
		return -ENOMEM;
	}
	if (pool) {
		pool->has_task_share = true;
		pool->task_share = share_of_tasks(service, table);
	}
	same = message_equal((ProtobufCMessage *)pool, (ProtobufCMessage *)service->pool);
	fl__mesh_pool__free_unpacked(service->pool, NULL);
	service->pool = pool;
	return same != 1;
}

void mesh_pools_mark(struct mesh_table *table, bool only_constrained)
{
	struct mesh_service *service;

	for (size_t slot = 0; (service = id_map_next(&table->services, &slot));)
		if (service->pool && (!only_constrained || service->pool->is_constrained))
			mesh_item_mark(table, &service->item);
}
