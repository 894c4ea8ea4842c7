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

		if (roster_is_live(roster, entry) && !entry->unreachable && task_serves(entry->task) && (!found || !entry->lost))
			found = entry;
	}
	return found;
}

/* Of an instance without a serving task that may stay. One that fails, or finds no node, holds nothing up. */
static bool will_serve(struct roster *roster, const struct instance *instance)
{
	const struct roster_task *newest = roster_newest(roster, instance);
	const Fl__Task *task = newest ? newest->task : NULL;

	if (!task)
		return true;
	if (task->soon_failed || task_ended_by_itself(task) || (task->status && task->status->err && *task->status->err))
		return false;
	if (newest->lost || !roster_is_live(roster, newest))
		return restart_is_allowed(task);
	if (task->created_at + PATIENCE_S * NS_PER_S <= roster->now)
		return false;
	roster_wake(roster, task->created_at + PATIENCE_S * NS_PER_S);
	return true;
}

void last_task_spare(struct roster *roster)
{
	const Fl__ServiceSpec *spec = roster->service ? roster->service->spec : NULL;
	struct instance *last = NULL;
	uint64_t staying = 0, starting = 0;

	roster->stoppable = UINT64_MAX;
	if (!spec || !spec->mode || !spec->mode->replicated || !spec->endpoint_spec || !spec->endpoint_spec->n_ports)
		return;
	for (size_t i = 0; i < roster->instance_count; i++) {
		struct instance *instance = &roster->instances[i];
		const struct roster_task *serving = serving_task(roster, instance);

		if (serving && !serving->lost && instance->fate == INSTANCE_KEEP)
			staying++;
		else if (instance->fate == INSTANCE_KEEP)
			starting += will_serve(roster, instance);
		last = serving ? instance : last;
	}
	if (!staying && last && last->fate == INSTANCE_KEEP)
		starting -= will_serve(roster, last); /* its own successor waits for it */
	if (!starting || !last)
		return;
	roster->stoppable = staying ? staying - 1 : 0;
	if (staying)
		return;
	serving_task(roster, last)->lost = false;
	if (last->fate == INSTANCE_DROP)
		last->fate = INSTANCE_HOLD;
}
