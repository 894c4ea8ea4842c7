/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Between "no new connections" and the signal that ends a task.
 *
 *   this node's data plane no longer sends any    mesh_apply_drain_task
 *   nor do the others'                            worker_events.await_mesh
 *   handshakes that had begun are over            HANDSHAKE_MS
 *   the task has accepted all of them             task_has_waiting
 *
 * The last, because closing a listening socket resets who waits there.
 * Whatever of that does not come to pass, DRAIN_MS_MAX is enough.
 */
#include "agent/worker/internal.h"

enum {
	HANDSHAKE_MS = 100, /* a round trip across a continent */
	/* Where no leader can tell: an update of the others (10 ms, and a busy CPU) besides. */
	UNTOLD_MS = 200,
	LOOK_MS = 10,
	DRAIN_MS_MAX = 2000,
};

static void look(uv_timer_t *timer)
{
	struct task *task = timer->data;

	task->ticket = 0;
	if (task_has_waiting(task) && uv_now(timer->loop) < task->drain_by) {
		uv_timer_start(timer, look, LOOK_MS, 0);
		return;
	}
	task->drained = true;
	task_push(task);
}

void worker_task_drained(void *worker, const char *task_id)
{
	const struct worker_events *events = &((struct worker *)worker)->options.events;
	struct task *task = task_find(worker, task_id);

	if (!task || !task->draining || task->drained)
		return;
	task->ticket = events->await_mesh ? events->await_mesh(events->context) : 0;
	uv_timer_start(&task->timer, look, task->ticket ? DRAIN_MS_MAX : UNTOLD_MS, 0);
}

void worker_mesh_everywhere(struct worker *worker, uint64_t ticket)
{
	for (struct task *task = worker->first; task; task = task->next) {
		if (task->joins_ticket <= ticket)
			task->joins_ticket = 0;
		if (!task->ticket || task->ticket > ticket)
			continue;
		task->ticket = 0;
		uv_timer_start(&task->timer, look, HANDSHAKE_MS, 0);
	}
}

void task_drain(struct task *task)
{
	task->draining = true;
	task->drain_by = uv_now(task->worker->options.loop) + DRAIN_MS_MAX;
	if (mesh_apply_drain_task(task->worker->mesh, task->order->id))
		worker_task_drained(task->worker, task->order->id);
}
