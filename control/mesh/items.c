/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Items of the mesh: found by kind and id, marked when they are to be looked at again, and in the
 * order of their last changes. Of one that is gone its id stays for a while, so that others can be
 * told.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"

_Static_assert(offsetof(struct mesh_node, item) == 0, "an item is how its node begins");
_Static_assert(offsetof(struct mesh_service, item) == 0, "an item is how its service begins");
_Static_assert(offsetof(struct mesh_overlay, item) == 0, "an item is how its overlay begins");

static struct id_map *map_of(struct mesh_table *table, enum mesh_kind kind)
{
	return kind == MESH_NODE      ? &table->nodes
	       : kind == MESH_SERVICE ? &table->services
				      : &table->overlays;
}

static struct mesh_item *item_new(enum mesh_kind kind, const char *id)
{
	return kind == MESH_NODE      ? (struct mesh_item *)mesh_node_new(id)
	       : kind == MESH_SERVICE ? (struct mesh_item *)mesh_service_new(id)
				      : (struct mesh_item *)mesh_overlay_new(id);
}

static void item_free(struct mesh_item *item)
{
	list_remove(&item->changes);
	list_remove(&item->dirty);
	if (item->removed) {
		free(item->id);
		free(item);
	} else if (item->kind == MESH_NODE) {
		mesh_node_free((struct mesh_node *)item);
	} else if (item->kind == MESH_SERVICE) {
		mesh_service_free((struct mesh_service *)item);
	} else {
		mesh_overlay_free((struct mesh_overlay *)item);
	}
}

int mesh_item_init(struct mesh_item *item, enum mesh_kind kind, const char *id)
{
	item->kind = kind;
	item->id = strdup(id);
	list_init(&item->changes);
	list_init(&item->dirty);
	return item->id ? 0 : -ENOMEM;
}

struct mesh_item *mesh_item_get(struct mesh_table *table, enum mesh_kind kind, const char *id)
{
	struct id_map *map = map_of(table, kind);
	struct mesh_item *item = id_map_get(map, id);

	if (item)
		return item;
	item = item_new(kind, id);
	if (item && id_map_add(map, item)) {
		item_free(item);
		return NULL;
	}
	return item;
}

void mesh_items_clear(struct mesh_table *table)
{
	for (enum mesh_kind kind = 0; kind < MESH_KINDS; kind++) {
		struct id_map *map = map_of(table, kind);
		struct mesh_item *item;
		size_t slot = 0;

		while ((item = id_map_next(map, &slot)))
			item_free(item);
		id_map_clear(map);
	}
	while (!list_is_empty(&table->changes)) /* what was removed */
		item_free(LIST_ENTRY(table->changes.next, struct mesh_item, changes));
}

/* -- to be looked at -------------------------------------------------------------------------- */

void mesh_item_mark(struct mesh_table *table, struct mesh_item *item)
{
	if (list_is_empty(&item->dirty))
		list_append(&table->dirty, &item->dirty);
}

int mesh_mark(struct mesh_table *table, enum mesh_kind kind, const char *id)
{
	struct mesh_item *item = mesh_item_get(table, kind, id);

	if (!item)
		return -ENOMEM;
	mesh_item_mark(table, item);
	return 0;
}

void mesh_mark_all(struct mesh_table *table, enum mesh_kind kind)
{
	struct mesh_item *item;
	size_t slot = 0;

	while ((item = id_map_next(map_of(table, kind), &slot)))
		mesh_item_mark(table, item);
}

int mesh_mark_service_of(struct mesh_table *table, const Fl__Task *task)
{
	int rc;

	if (task_is_attachment(task)) /* told as a service of its own */
		return mesh_mark(table, MESH_OVERLAY, task->id);
	if (!task->service_id)
		return 0;
	rc = mesh_mark(table, MESH_SERVICE, task->service_id);
	if (!rc)
		rc = mesh_canaries_mark(table, task);
	if (!rc && mesh_is_on_overlay(table, task))
		rc = mesh_mark(table, MESH_OVERLAY, task->service_id);
	return rc;
}

int mesh_mark_services_on(struct mesh_table *table, const char *node_id)
{
	struct store_iterator i;
	const Fl__Task *task;
	int rc = 0;

	store_iterate_index(table->view, STORE_TASKS_BY_NODE, node_id, &i);
	while (!rc && (task = store_next(&i)))
		rc = mesh_mark_service_of(table, task);
	return rc;
}

/* -- changes ---------------------------------------------------------------------------------- */

void mesh_item_changed(struct mesh_table *table, struct mesh_item *item)
{
	item->changed = mesh_next_change(table);
	list_remove(&item->changes);
	list_append(&table->changes, &item->changes);
}

/* Who is older than the oldest of them is told everything. */
static void forget_removed(struct mesh_table *table)
{
	for (struct list *at = table->changes.next, *next;
	     table->removed_count > MESH_REMOVED_MAX && at != &table->changes; at = next) {
		struct mesh_item *oldest = LIST_ENTRY(at, struct mesh_item, changes);

		next = at->next;
		if (!oldest->removed)
			continue;
		table->removed_since = oldest->changed;
		table->removed_count--;
		item_free(oldest);
	}
}

int mesh_item_remove(struct mesh_table *table, struct mesh_item *item)
{
	if (item->changed) {
		struct mesh_item *gone = calloc(1, sizeof(*gone));

		if (!gone || mesh_item_init(gone, item->kind, item->id)) {
			free(gone);
			return -ENOMEM;
		}
		gone->removed = true;
		mesh_item_changed(table, gone);
		table->removed_count++;
	}
	id_map_remove(map_of(table, item->kind), item->id);
	item_free(item);
	forget_removed(table);
	return 0;
}

bool mesh_item_is_back(const struct mesh_table *table, const struct mesh_item *gone)
{
	const struct mesh_item *now =
	    id_map_get(map_of((struct mesh_table *)(uintptr_t)table, gone->kind), gone->id);

	return now && now->changed > gone->changed;
}
