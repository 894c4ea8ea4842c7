/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Between "no new connections" and the signal that ends a task.
 *
 *   this node's data plane no longer sends any    mesh_apply_drain_task
 *   nor do the others', and tasks.NAME lacks it   worker_events.await_mesh
 *   handshakes that had begun are over            HANDSHAKE_MS
 *   proxies that follow tasks.NAME have noticed   stop_delay_ms
 *   the task has accepted all connections         task_has_waiting
 *
 * The last, because closing a listening socket resets queued connections.
 * Apart from the stop delay, all this takes DRAIN_MS_MAX at most.
 */
#include <string.h>

#include "agent/worker/internal.h"

enum {
	HANDSHAKE_MS = 100, /* a round trip across a continent */
	/* Where no leader can tell: an update of the others (10 ms, and a busy CPU) besides. */
	UNTOLD_MS = 200,
	LOOK_MS = 10,
	DELAY_LOOK_MS = 500, /* the service may be removed, or its label changed */
	DRAIN_MS_MAX = 2000,
	STOP_DELAY_DEFAULT_MS = 2000, /* dockerd's defaultGossipConvergeDelay */
};

/* -- the stop delay --------------------------------------------------------------------------- */
/* NULL: it is on no overlay network, or was removed. */
static const Fl__OverlayService *service_of(const Fl__MeshUpdate *mesh, const struct task *task)
{
	for (size_t i = 0; i < mesh->n_overlay_services; i++)
		if (!strcmp(mesh->overlay_services[i]->id, task->order->service_id))
			return mesh->overlay_services[i]->name ? mesh->overlay_services[i] : NULL;
	return NULL;
}

static bool has_other_active_task(const Fl__OverlayService *service, const struct task *task)
{
	for (size_t i = 0; i < service->n_tasks; i++)
		if (service->tasks[i]->state == FL__MESH_BACKEND__STATE__ACTIVE &&
		    strcmp(service->tasks[i]->id, task->order->id) != 0)
			return true;
	return false;
}

static bool was_in_names(const struct task *task)
{
	struct network_plan plan;

	task_plan(task, &plan);
	return task_has_names(&plan);
}

/* At a published port the delay lets open connections end, so there is none without the label. */
static uint64_t delay_of_service(const Fl__MeshUpdate *mesh, const struct task *task)
{
	const Fl__OverlayService *service = was_in_names(task) ? service_of(mesh, task) : NULL;

	/* Without another task a proxy has no choice, and a delay would only prolong the outage. */
	if (service)
		return service->has_stop_delay_ms             ? service->stop_delay_ms
		       : has_other_active_task(service, task) ? STOP_DELAY_DEFAULT_MS
							      : 0;
	for (size_t i = 0; i < mesh->n_services; i++)
		if (!strcmp(mesh->services[i]->id, task->order->service_id))
			return mesh->services[i]->stop_delay_ms;
	return 0;
}

static uint64_t stop_delay_ms(const struct task *task)
{
	const Fl__MeshUpdate *mesh;
	uint64_t delay_ms;

	if (!task->worker->in_cluster || task->order->own || !task->order->service_id ||
	    (task->status.state != FL__TASK_STATE__RUNNING && !task->status.healthy))
		return 0;
	mesh = mesh_apply_current(task->worker->mesh);
	if (!mesh) /* between the parts of a large update */
		return task->unlisted_at || was_in_names(task) ? task->stop_delay_ms : 0;
	delay_ms = delay_of_service(mesh, task);
	/* A machine that shuts down needs its time for the grace periods. */
	return task->worker->ends && delay_ms > STOP_DELAY_DEFAULT_MS ? STOP_DELAY_DEFAULT_MS : delay_ms;
}

/* -- the steps -------------------------------------------------------------------------------- */
static void look(uv_timer_t *timer)
{
	struct task *task = timer->data;
	const uint64_t now = uv_now(timer->loop), delay_ms = stop_delay_ms(task);

	task->ticket = 0;
	task->stop_delay_ms = delay_ms;
	if (!task->unlisted_at)
		task->unlisted_at = now;
	if (now < task->unlisted_at + delay_ms) {
		const uint64_t left_ms = task->unlisted_at + delay_ms - now;

		uv_timer_start(timer, look, left_ms < DELAY_LOOK_MS ? left_ms : DELAY_LOOK_MS, 0);
		return;
	}
	if (task_has_waiting(task) && now < task->drain_by + delay_ms) {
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
	task->unlisted_at = 0;
	task->stop_delay_ms = STOP_DELAY_DEFAULT_MS;
	task->drain_by = uv_now(task->worker->options.loop) + DRAIN_MS_MAX;
	/* The leader did not order this stop, so the other nodes learn of it only by a report. */
	if (task->unhealthy && task->status.healthy) {
		task->status.healthy = false;
		task_report(task);
	}
	if (mesh_apply_drain_task(task->worker->mesh, task->order->id))
		worker_task_drained(task->worker, task->order->id);
}
