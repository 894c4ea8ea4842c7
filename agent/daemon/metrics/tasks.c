/* SPDX-License-Identifier: BSD-2-Clause */
/* Tasks in trouble, by name. A task that is well has no series here. */
#include <inttypes.h>

#include "agent/daemon/metrics/state.h"
#include "agent/metrics/page.h"
#include "control/base/clock.h"
#include "control/orchestrator/task.h"

enum { NAMED_MAX = 10, /* of one service, in each family */ RECENT_S = 300 };

/* "web.2", which stays when the task is replaced. A global service has the node's ID in place of the slot. */
static const char *slot_name(const Fl__Task *task, char name[TASK_NAME_SIZE])
{
	const char *service = task->service_name ? task->service_name : "";

	if (task->slot)
		snprintf(name, TASK_NAME_SIZE, "%s.%" PRIu64, service, task->slot);
	else
		snprintf(name, TASK_NAME_SIZE, "%s.%s", service, task_node_id(task));
	return name;
}

/* Of the tasks in one slot. */
struct slot {
	const Fl__Task *newest;
	bool runs;
	uint64_t recent_failures;
};

static struct slot slot_of(const struct store_view *view, const Fl__Task *task, bool is_job, int64_t now)
{
	char key[STORE_INSTANCE_SIZE];
	struct slot slot = {.newest = task};
	struct store_iterator tasks;
	const Fl__Task *other;

	store_iterate_index(view, STORE_TASKS_BY_INSTANCE, store_instance_key(task->service_id, task->slot, task->node_id, key),
			    &tasks);
	while ((other = store_next(&tasks))) {
		if (other->created_at > slot.newest->created_at ||
		    (other->created_at == slot.newest->created_at && other > slot.newest))
			slot.newest = other;
		slot.runs |= task_state(other) == FL__TASK_STATE__RUNNING && task_desired(other) <= FL__TASK_STATE__COMPLETE;
		slot.recent_failures += task_ended_by_itself(other) && now - task_changed_at(other) < RECENT_S * NS_PER_S &&
					!(is_job && task_state(other) == FL__TASK_STATE__COMPLETE);
	}
	return slot;
}

static uint64_t count_missing(const struct slot *slot)
{
	return !slot->runs && task_state(slot->newest) < FL__TASK_STATE__RUNNING &&
	       task_desired(slot->newest) <= FL__TASK_STATE__COMPLETE;
}

static uint64_t count_failures(const struct slot *slot)
{
	return slot->recent_failures;
}

static void print_slots(FILE *page, const struct store_view *view, const char *family, uint64_t (*count)(const struct slot *slot))
{
	const int64_t now = clock_wall_ns();
	struct store_iterator services, tasks;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const Fl__ServiceMode *mode = service->spec ? service->spec->mode : NULL;
		const Fl__Task *task;

		store_iterate_index(view, STORE_TASKS_BY_SERVICE, service->id, &tasks);
		for (int named = 0; named < NAMED_MAX && service->spec && service->spec->name && (task = store_next(&tasks));) {
			const struct slot slot = slot_of(view, task, mode && (mode->replicated_job || mode->global_job), now);
			char name[TASK_NAME_SIZE];

			if (slot.newest != task || !count(&slot))
				continue;
			page_count(page, family, count(&slot), "service", service->spec->name, "name", slot_name(task, name), NULL);
			named++;
		}
	}
}

static void print_failing(FILE *page, const struct store_view *view, const char *family, const Fl__NodeDescription *node)
{
	for (size_t i = 0; node && i < node->n_failing_tasks; i++) {
		const Fl__FailingTask *failing = node->failing_tasks[i];
		const Fl__Task *task = failing->task_id ? store_get(view, STORE_TASK, failing->task_id) : NULL;
		char name[TASK_NAME_SIZE];

		if (task && task->service_name && task_state(task) == FL__TASK_STATE__RUNNING)
			page_count(page, family, 1, "service", task->service_name, "name", slot_name(task, name), "task_id",
				   task->id, "cause", failing->ignores ? "ignores" : "refuses", "ejected",
				   failing->ejected ? "true" : "false", NULL);
	}
}

void tasks_print(FILE *page, const struct store_view *view)
{
	static const char missing[] = "fairlead_slot_missing_task", failures[] = "fairlead_slot_recent_failures",
			  failing[] = "fairlead_slot_failing_task";
	struct store_iterator nodes;
	const Fl__Node *node;

	page_family(page, missing, PAGE_GAUGE, "1 for a slot whose task does not run yet.");
	print_slots(page, view, missing, count_missing);
	page_family(page, failures, PAGE_GAUGE, "Tasks in the slot's history that ended by themselves in the last 5 minutes.");
	print_slots(page, view, failures, count_failures);
	page_family(page, failing, PAGE_GAUGE, "1 for a task that refuses or ignores new connections, as its node reports.");
	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		print_failing(page, view, failing, node->description);
}
