// SPDX-License-Identifier: BSD-2-Clause
/* The ramps of tasks. The leader folds them into the weights that it sends, so all nodes build on the same. */
#include <string.h>

#include "control/mesh/state.h"
#include "control/store/balancing.h"

uint32_t mesh_ramp_step(struct mesh_item *item, const Fl__Task *task)
{
	return item->ramps.duration_ms ? ramps_step(&item->ramps, ring_name(task->id, strlen(task->id))) : RAMP_STEPS;
}

/* A canary's tasks rise within its share. */
void mesh_ramp_places(struct mesh_service *service, const struct mesh_table *table, const struct mesh_groups *groups,
		      struct share_member *members)
{
	struct ramps *ramps = &service->item.ramps;

	ramps_begin(ramps, table->now_ms);
	for (uint16_t group = 0; group < groups->count; group++) {
		const Fl__Service *from = store_get(table->view, STORE_SERVICE, groups->ids[group]);

		ramps_enter(ramps, ring_name(groups->ids[group], strlen(groups->ids[group])),
			    service_balancing(from ? from->spec : NULL).slow_start_s);
		for (uint32_t i = 0; i < service->place_count; i++)
			if (members[i].weight && members[i].group == group)
				service->places[i]->step = (uint8_t)mesh_ramp_step(&service->item, service->places[i]->task);
	}
	ramps_end(ramps);
	for (uint32_t i = 0; ramps->due_ms && i < service->place_count; i++)
		members[i].weight =
		    ramp_weight(members[i].weight, service->places[i]->step, BALANCING_WEIGHT_MAX, service->balancing.scheduler);
	if (ramps->due_ms)
		service->balancing.scheduler = ramp_scheduler(service->balancing.scheduler);
}

void mesh_ramp_note(struct mesh_table *table, const struct mesh_item *item)
{
	mesh_wake_at(table, item->ramps.due_ms);
}

static void mark_due(struct mesh_table *table, const struct id_map *items)
{
	struct mesh_item *item;

	for (size_t slot = 0; (item = id_map_next(items, &slot));) {
		if (item->ramps.due_ms && item->ramps.due_ms <= table->now_ms)
			mesh_item_mark(table, item);
		else
			mesh_ramp_note(table, item);
	}
}

bool mesh_table_set_time(struct mesh_table *table, uint64_t now_ms)
{
	table->now_ms = now_ms;
	if (!table->due_ms || now_ms < table->due_ms)
		return false;
	table->due_ms = 0;
	table->pools_dirty = true;
	mark_due(table, &table->services);
	mark_due(table, &table->overlays);
	return true;
}

uint64_t mesh_table_due_ms(const struct mesh_table *table)
{
	return table->due_ms;
}
