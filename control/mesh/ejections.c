/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Which tasks are ejected. Each node names its failing tasks in its description, and the leader ejects at most half of
 * a service (lbtables/rules/outlier.h). The result depends only on the store and on which nodes are behind, so a new leader
 * arrives at the same one. A node that is behind could not withdraw its request, so the request does not count.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "control/orchestrator/task.h"
#include "lbtables/rules/outlier.h"

struct ejection {
	const char *id;       /* the task's */
	const Fl__Task *task; /* held */
};

struct claims {
	struct outlier_claim *at;
	size_t count;
};

bool mesh_task_is_ejected(const struct mesh_table *table, const Fl__Task *task)
{
	return table->ejections.count && id_map_get(&table->ejections, task->id);
}

void mesh_ejections_clear(struct id_map *ejections)
{
	struct ejection *ejection;

	for (size_t slot = 0; (ejection = id_map_next(ejections, &slot));) {
		store_object_release(ejection->task);
		free(ejection);
	}
	id_map_clear(ejections);
}

static bool would_serve(const struct mesh_table *table, const Fl__Task *task)
{
	return mesh_task_own_standing(table, task) == MESH_SERVES && mesh_node_of(table, task)->weight;
}

static size_t count_serving(const struct mesh_table *table, const char *service_id)
{
	struct store_iterator tasks;
	const Fl__Task *task;
	size_t count = 0;

	store_iterate_index(table->view, STORE_TASKS_BY_SERVICE, service_id, &tasks);
	while ((task = store_next(&tasks)))
		count += would_serve(table, task);
	return count;
}

static int add_claims(struct claims *claims, const struct mesh_table *table, const struct mesh_node *node)
{
	const Fl__Node *stored = store_get(table->view, STORE_NODE, node->item.id);
	const Fl__NodeDescription *description = stored ? stored->description : NULL;
	struct outlier_claim *at;

	if (!description || node->behind)
		return 0;
	at = reallocarray(claims->at, claims->count + description->n_failing_tasks + 1, sizeof(*at));
	if (!at)
		return -ENOMEM;
	claims->at = at;
	for (size_t i = 0; i < description->n_failing_tasks; i++) {
		const Fl__FailingTask *failing = description->failing_tasks[i];
		const Fl__Task *task =
		    failing->eject && failing->task_id ? store_get(table->view, STORE_TASK, failing->task_id) : NULL;

		if (task && task->service_id && !strcmp(task_node_id(task), node->item.id) &&
		    task_state(task) == FL__TASK_STATE__RUNNING && would_serve(table, task))
			at[claims->count++] = (struct outlier_claim){failing->since, task->id, (void *)(uintptr_t)task};
	}
	return 0;
}

static const char *service_of(const struct outlier_claim *claim)
{
	return ((const Fl__Task *)claim->backend)->service_id;
}

static int compare_services(const void *a, const void *b)
{
	return strcmp(service_of(a), service_of(b));
}

static int eject(struct id_map *ejections, const Fl__Task *task)
{
	struct ejection *ejection;

	if (id_map_get(ejections, task->id))
		return 0;
	ejection = malloc(sizeof(*ejection));
	if (ejection)
		*ejection = (struct ejection){task->id, task};
	if (!ejection || id_map_add(ejections, ejection)) {
		free(ejection);
		return -ENOMEM;
	}
	store_object_hold(task);
	return 0;
}

static int grant(const struct mesh_table *table, const struct claims *claims, struct id_map *ejections)
{
	int rc = 0;

	if (claims->count)
		qsort(claims->at, claims->count, sizeof(*claims->at), compare_services);
	for (size_t first = 0, end = 0; !rc && first < claims->count; first = end) {
		struct outlier_claim *at = &claims->at[first];
		size_t granted;

		while (end < claims->count && !compare_services(at, &claims->at[end]))
			end++;
		granted = outlier_grant(at, end - first, count_serving(table, service_of(at)));
		for (size_t i = 0; !rc && i < granted; i++)
			rc = eject(ejections, at[i].backend);
	}
	return rc;
}

/* Marks the services of the tasks that are in `these` but not in `those`. */
static int mark_others(struct mesh_table *table, const struct id_map *these, const struct id_map *those)
{
	const struct ejection *ejection;
	int rc = 0;

	for (size_t slot = 0; !rc && (ejection = id_map_next(these, &slot));)
		if (!id_map_get(those, ejection->id))
			rc = mesh_mark_service_of(table, ejection->task);
	return rc;
}

int mesh_ejections_follow(struct mesh_table *table)
{
	struct id_map before = table->ejections;
	struct claims claims = {0};
	const struct mesh_node *node;
	int rc = 0;

	if (!table->has_failing_tasks)
		return 0;
	table->has_failing_tasks = false;
	for (size_t slot = 0; !rc && (node = id_map_next(&table->nodes, &slot));) {
		table->has_failing_tasks |= node->has_failing_tasks;
		rc = node->has_failing_tasks ? add_claims(&claims, table, node) : 0;
	}
	table->ejections = (struct id_map){0};
	if (!rc)
		rc = grant(table, &claims, &table->ejections);
	if (!rc)
		rc = mark_others(table, &before, &table->ejections) ?: mark_others(table, &table->ejections, &before);
	mesh_ejections_clear(&before);
	free(claims.at);
	return rc;
}
