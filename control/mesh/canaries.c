/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Which services are canaries. A canary's tasks are backends of its main service too, so a change of
 * either marks the main service. Only a canary's own tasks count: a chain or a cycle, which the API
 * refuses but two requests can race into, leads no further.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "control/store/balancing.h"

struct mesh_canary {
	const char *id; /* first: control/base/id_map.h */
	char main[BALANCING_NAME_SIZE];
	uint16_t share;
	char id_text[];
};

static int mark_main(struct mesh_table *table, const struct mesh_canary *canary)
{
	const Fl__Service *main = canary ? service_named(table->view, canary->main) : NULL;

	return main ? mesh_mark(table, MESH_SERVICE, main->id) : 0;
}

int mesh_canaries_follow(struct mesh_table *table, const char *service_id)
{
	const Fl__Service *service = store_get(table->view, STORE_SERVICE, service_id);
	const struct balancing options = service_balancing(service ? service->spec : NULL);
	struct mesh_canary *canary = id_map_remove(&table->canaries, service_id);
	const int rc = mark_main(table, canary);

	free(canary);
	if (rc || !*options.canary_of)
		return rc;
	canary = calloc(1, sizeof(*canary) + strlen(service_id) + 1);
	if (!canary)
		return -ENOMEM;
	canary->id = memcpy(canary->id_text, service_id, strlen(service_id));
	memcpy(canary->main, options.canary_of, sizeof(canary->main));
	canary->share = options.share;
	if (id_map_add(&table->canaries, canary)) {
		free(canary);
		return -ENOMEM;
	}
	return mark_main(table, canary);
}

void mesh_canaries_clear(struct mesh_table *table)
{
	struct mesh_canary *canary;

	for (size_t slot = 0; (canary = id_map_next(&table->canaries, &slot));)
		free(canary);
	id_map_clear(&table->canaries);
}

int mesh_canaries_mark(struct mesh_table *table, const Fl__Task *task)
{
	struct mesh_service *service;

	/* The task of a former canary drains at its main service until it ends. */
	for (size_t slot = 0; table->had_canary_tasks && (service = id_map_next(&table->services, &slot));)
		if (service->has_canary_tasks && id_map_get(&service->backends, task->id))
			mesh_item_mark(table, &service->item);
	return mark_main(table, id_map_get(&table->canaries, task->service_id));
}

struct mesh_groups mesh_groups_of(const struct mesh_table *table, const char *service_id)
{
	struct mesh_groups groups = {.ids = {[SHARES_MAIN] = service_id}, .count = 1};
	const Fl__Service *service = store_get(table->view, STORE_SERVICE, service_id);
	const char *name = service && service->spec ? service->spec->name : NULL;
	const struct mesh_canary *canary;

	for (size_t slot = 0; name && (canary = id_map_next(&table->canaries, &slot));) {
		if (groups.count == SHARES_GROUPS_MAX || strcmp(canary->main, name) != 0 || strcmp(canary->id, service_id) == 0)
			continue;
		groups.shares[groups.count] = canary->share;
		groups.ids[groups.count++] = canary->id;
	}
	return groups;
}
