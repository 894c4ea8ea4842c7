// SPDX-License-Identifier: BSD-2-Clause
#include "control/orchestrator/last_task.h"

#include "control/base/nanoseconds.h"
#include "control/orchestrator/restart.h"
#include "control/orchestrator/task.h"

enum { PATIENCE_S = 60 };

static struct roster_task *serving_task(const struct roster *roster, const struct instance *instance)
{
	struct roster_task *found = NULL;

	for (size_t i = 0; i < instance->count; i++) {
		struct roster_task *entry = roster_task(roster, instance, i);

		if (!roster_is_live(roster, entry) || entry->unreachable || !task_serves(entry->task))
			continue;
		if (!found || !entry->lost)
			found = entry;
	}
	return found;
}

static bool is_in_trouble(const Fl__Task *task)
{
	if (task->soon_failed || task_ended_by_itself(task))
		return true;
	return task->status && task->status->err && *task->status->err;
}

/* Of an instance without a serving task that may stay. One that fails, or finds no node, holds nothing up. */
static bool will_serve(struct roster *roster, const struct instance *instance)
{
	const struct roster_task *newest = roster_newest(roster, instance);
	const Fl__Task *task = newest ? newest->task : NULL;

	if (!task)
		return true;
	if (is_in_trouble(task))
		return false;
	if (newest->lost || !roster_is_live(roster, newest))
		return restart_is_allowed(task);
	if (task->created_at + PATIENCE_S * NS_PER_S <= roster->now)
		return false;
	roster_wake(roster, task->created_at + PATIENCE_S * NS_PER_S);
	return true;
}

static bool is_replicated_and_published(const Fl__ServiceSpec *spec)
{
	if (!spec || !spec->mode || !spec->endpoint_spec)
		return false;
	return spec->mode->replicated && spec->endpoint_spec->n_ports;
}

void last_task_spare(struct roster *roster)
{
	struct instance *last = NULL;
	uint64_t staying = 0, starting = 0;

	roster->stoppable = UINT64_MAX;
	if (!roster->service || !is_replicated_and_published(roster->service->spec))
		return;
	for (size_t i = 0; i < roster->instance_count; i++) {
		struct instance *instance = &roster->instances[i];
		const struct roster_task *serving = serving_task(roster, instance);

		if (serving)
			last = instance;
		if (instance->fate != INSTANCE_KEEP)
			continue;
		if (serving && !serving->lost)
			staying++;
		else if (will_serve(roster, instance))
			starting++;
	}
	if (!last)
		return;
	if (!staying && last->fate == INSTANCE_KEEP && will_serve(roster, last))
		starting--; /* its own successor waits for it */
	if (!starting)
		return;
	if (staying) {
		roster->stoppable = staying - 1;
		return;
	}
	roster->stoppable = 0;
	serving_task(roster, last)->lost = false;
	if (last->fate == INSTANCE_DROP)
		last->fate = INSTANCE_HOLD;
}
