/* SPDX-License-Identifier: BSD-2-Clause */
/* The steps of a task: task.h says which is next, here they are done. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/dns/dns.h"
#include "agent/worker/internal.h"
#include "agent/worker/task_files.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"

enum {
	RETRY_MS = 1000, /* what the machine refused: a deletion, a full disk */
	JOIN_MS = 2,
};

/* -- the list --------------------------------------------------------------------------------- */
static enum task_container container_of(const struct task *task)
{
	if (!task->container)
		return TASK_NO_CONTAINER;
	switch (container_view(task->container).state) {
	case CONTAINER_CREATING:
	case CONTAINER_CREATED:
		return TASK_CREATED;
	case CONTAINER_STARTING:
		return TASK_STARTING;
	case CONTAINER_RUNNING:
		return TASK_RUNS;
	default:
		return TASK_EXITED;
	}
}

static void step(struct loop_item *item);

int task_add(struct worker *worker, Fl__Task *order, struct task **out)
{
	struct task *task = calloc(1, sizeof(*task)), **last = &worker->first;

	if (!task) {
		fl__task__free_unpacked(order, NULL);
		return -ENOMEM;
	}
	task->item.run = step;
	task->worker = worker;
	task->order = order;
	task->desired = order->desired_state;
	task_status_set(&task->status, FL__TASK_STATE__ASSIGNED, clock_wall_ns());
	uv_timer_init(worker->options.loop, &task->timer);
	task->timer.data = task;
	worker->timers++;
	while (*last)
		last = &(*last)->next;
	*last = task;
	*out = task;
	return 0;
}

struct task *task_find(const struct worker *worker, const char *id)
{
	for (struct task *task = worker->first; task; task = task->next) {
		if (!strcmp(task->order->id, id))
			return task;
	}
	return NULL;
}

static void timer_closed(uv_handle_t *handle)
{
	struct task *task = handle->data;

	task->worker->timers--;
	fl__task__free_unpacked(task->order, NULL);
	firewall_sets_free(&task->allowed);
	free(task);
}

void task_drop(struct task *task)
{
	struct task **at = &task->worker->first;

	while (*at != task)
		at = &(*at)->next;
	*at = task->next;
	task_leave_fetch(task);
	loop_queue_remove(&task->worker->queue, &task->item);
	uv_close((uv_handle_t *)&task->timer, timer_closed);
}

void task_push(struct task *task)
{
	loop_queue_push(&task->worker->queue, &task->item);
}

/* -- what is told ----------------------------------------------------------------------------- */
int task_keep(struct task *task)
{
	struct task_status_room room;
	Fl__Task kept = *task->order;

	kept.has_desired_state = true;
	kept.desired_state = task->desired;
	kept.status = task_status_fill(&task->status, &room);
	return message_files_write(task->worker->orders, &kept.base);
}

void task_report(struct task *task)
{
	const struct worker_events *events = &task->worker->options.events;
	struct task_status_room room;
	const int rc = task_keep(task);

	/* It is told all the same: the leader keeps it better than this disk. */
	if (rc < 0)
		worker_say(task->worker, "warning: task %s: cannot keep its state: %s", task->order->id, strerror(-rc));
	task->told = true;
	if (task->order->own)
		standalone_sync(task);
	else if (events->report)
		events->report(events->context, task->order->id,
			       task_status_tell(&task->status, &room));
}

static void move_to(struct task *task, Fl__TaskState state)
{
	task_status_set(&task->status, state, clock_wall_ns());
	task_report(task);
}

void task_reject(struct task *task, const char *error)
{
	if (task->order->own)
		worker_say(task->worker, "warning: container %s: %s", task->order->name, error);
	else
		worker_say(task->worker, "warning: task %s of %s: %s", task->order->id,
			   task->order->service_name ? task->order->service_name : "no service", error);
	if (task->made) /* its container stays */
		task_status_set(&task->status, FL__TASK_STATE__STARTING, clock_wall_ns());
	task_status_fail(&task->status, error, clock_wall_ns());
	task_report(task);
	task_push(task);
	if (task->order->own)
		standalone_refused(task, error);
}

static void later(uv_timer_t *timer)
{
	task_push(timer->data);
}

static void try_again_later(struct task *task, const char *what, int rc)
{
	worker_say(task->worker, "warning: task %s: %s: %s; trying again", task->order->id, what, strerror(-rc));
	uv_timer_start(&task->timer, later, RETRY_MS, 0);
}

/* -- the way up ------------------------------------------------------------------------------- */
static void accept_task(struct task *task)
{
	move_to(task, FL__TASK_STATE__ACCEPTED);
	move_to(task, FL__TASK_STATE__PREPARING);
	task_push(task);
}

static void settle_run(struct task *task, const struct container_view *view)
{
	task->status.pid = view->pid;
	if (task->status.state < FL__TASK_STATE__STARTING)
		task_status_set(&task->status, FL__TASK_STATE__STARTING, clock_wall_ns());
	task_await_ready(task);
}

/* Its end is what the cluster wants. */
static bool is_asked_to_end(const struct task *task)
{
	return task->removed || task->desired > FL__TASK_STATE__COMPLETE || task->worker->ends;
}

static void settle_end(struct task *task, const struct container_view *view)
{
	const struct task_end end = {.exit_code = view->exit_code,
				     .asked = is_asked_to_end(task),
				     .unhealthy = task->unhealthy,
				     .error = view->error};

	uv_timer_stop(&task->timer);
	task->status.error[0] = '\0'; /* what it waited for */
	task_status_end(&task->status, &end, clock_wall_ns());
}

void task_settle(struct task *task)
{
	const struct container_view view = container_view(task->container);

	if (view.state == CONTAINER_RUNNING)
		settle_run(task, &view);
	else if (view.state == CONTAINER_EXITED && task->status.state <= FL__TASK_STATE__RUNNING)
		settle_end(task, &view);
}

static void settled(struct task *task)
{
	task_settle(task);
	if (task->order->own && task->status.state > FL__TASK_STATE__RUNNING)
		standalone_ended(task, false);
	if (task->stopping && task->published && task->status.state > FL__TASK_STATE__RUNNING) {
		task_finish(task);
		return;
	}
	task_report(task);
	task_push(task);
}

static void started(void *arg, struct container *container, int rc, const struct error *error)
{
	struct task *task = arg;

	if (rc < 0 && !is_asked_to_end(task)) {
		uv_timer_stop(&task->timer);
		task->status.exit_code = container_view(container).exit_code;
		task_reject(task, error->message);
		return;
	}
	settled(task);
	standalone_tell(task, 0, NULL);
}

static void start_task(struct task *task)
{
	struct error error;
	int rc = 0;

	if (task->status.state != FL__TASK_STATE__STARTING)
		move_to(task, FL__TASK_STATE__STARTING);
	if (!task->published) {
		worker_logs_task_starts(task->worker, task);
		rc = task_publish(task, &error);
	}
	if (!rc && task_awaits_networks(task)) {
		uv_timer_start(&task->timer, later, JOIN_MS, 0);
		return;
	}
	if (!rc && (task_lacks_ports(task, &error) || task_lacks_key(task, &error)))
		rc = error.code;
	if (!rc)
		task_hurry_names(task);
	if (!rc && (rc = container_start(task->container, started, task)) < 0)
		error_set(&error, rc, "starting container failed: %s", strerror(-rc));
	if (rc < 0)
		task_reject(task, error.message);
}

/* -- what the runtime says -------------------------------------------------------------------- */
void task_heard(struct task *task, enum container_event event)
{
	const struct health *health = container_view(task->container).health;

	if (event != CONTAINER_EVENT_HEALTH) {
		/* Of our own starts we know already. */
		if (event == CONTAINER_EVENT_EXITED || !task->status.pid)
			settled(task);
	} else if (health->state == HEALTH_HEALTHY &&
		   task->status.state == FL__TASK_STATE__STARTING) {
		task_await_ready(task);
		task_report(task);
	} else if (health->state == HEALTH_UNHEALTHY && !task->order->own) {
		task->unhealthy = true;
		task_push(task);
	}
}

/* -- the way down ----------------------------------------------------------------------------- */
static void stop_task(struct task *task)
{
	const int rc = container_stop(task->container, 0, -1);

	if (rc < 0) {
		try_again_later(task, "cannot stop its container", rc);
		return;
	}
	task->stopping = true;
	task->stop_by = uv_now(task->worker->options.loop) +
			(uint64_t)container_view(task->container).record->stop_grace_ns / 1000000;
}

static void end_task(struct task *task)
{
	task_leave_fetch(task);
	move_to(task, FL__TASK_STATE__SHUTDOWN);
	task_push(task);
}

static void clean_work(uv_work_t *work)
{
	struct task *task = work->data;

	/* Only what this thread alone touches now; busy keeps the others away. */
	(void)firewall_sets_remove(&task->allowed);
	if (task->worker->dns)
		dns_remove_task(task->worker->dns, task->order->id);
	network_remove(task->worker->namespaces, task->order->id);
	task_files_remove(task->worker->files, task->order->id);
}

static void cleaned(uv_work_t *work, int status)
{
	struct task *task = work->data;

	(void)status; /* nobody cancels it */
	firewall_sets_free(&task->allowed);
	task->busy--;
	task_push(task);
}

static void clean_task(struct task *task)
{
	if (task->published)
		mesh_apply_remove_task(task->worker->mesh, task->order->id);
	task->published = task->belongings = false;
	if (task->order->own)
		(void)worker_follow_alone(task->worker);
	task->work.data = task;
	task->busy++;
	uv_queue_work(task->worker->options.loop, &task->work, clean_work, cleaned);
}

static void deleted(void *arg, struct container *container, int rc, const struct error *error)
{
	struct task *task = arg;

	(void)container, (void)error;
	task->busy--;
	if (rc < 0) {
		try_again_later(task, "cannot delete its container", rc);
		return;
	}
	task->container = NULL;
	task_push(task);
}

static void delete_container(struct task *task)
{
	const int rc = container_delete(task->container, deleted, task);

	if (rc < 0)
		try_again_later(task, "cannot delete its container", rc);
	else
		task->busy++;
}

static void forget_task(struct task *task)
{
	struct worker *worker = task->worker;
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s", task->worker->orders, task->order->id) >= 0)
		unlink(path);
	task_drop(task);
	if (!worker->in_cluster && !worker->first)
		outside_want(&worker->outside, false);
}

static void wait_for_more(struct task *task)
{
	(void)task;
}

static void step(struct loop_item *item)
{
	static void (*const steps[TASK_STEPS])(struct task * task) = {
	    [TASK_WAIT] = wait_for_more,   [TASK_ACCEPT] = accept_task,
	    [TASK_FETCH] = task_fetch,     [TASK_DISCARD] = delete_container,
	    [TASK_PREPARE] = task_prepare, [TASK_RENEW] = task_renew,
	    [TASK_START] = start_task,     [TASK_DRAIN] = task_drain,
	    [TASK_STOP] = stop_task,       [TASK_END] = end_task,
	    [TASK_CLEAN] = clean_task,     [TASK_DELETE] = delete_container,
	    [TASK_FORGET] = forget_task};
	struct task *task = (struct task *)item;
	const struct task_facts facts = {
	    .desired = task->worker->ends ? FL__TASK_STATE__SHUTDOWN : task->desired,
	    .state = task->status.state,
	    .container = container_of(task),
	    .removed = task->removed,
	    .again = task->made && (!task->belongings || container_of(task) == TASK_EXITED),
	    .busy = task->busy > 0,
	    .image = task->image[0] != '\0',
	    .fetching = task->fetch != NULL,
	    .belongings = task->belongings,
	    .published = task->published,
	    .draining = task->draining,
	    .drained = task->drained,
	    .stopping = task->stopping,
	    .unhealthy = task->unhealthy};

	/* What has yet to begin is for the next start of the machine, or for another node. */
	if (task->worker->closing ||
	    (task->worker->ends && facts.state <= FL__TASK_STATE__RUNNING &&
	     facts.container != TASK_STARTING && facts.container != TASK_RUNS))
		return;
	/* Adopted, or the leader has missed it. While it is busy its end may not be known to the cluster
	 * yet (finish.c). */
	if (!task->told && !task->busy && facts.state != FL__TASK_STATE__ASSIGNED)
		task_report(task);
	steps[task_next(&facts)](task);
}

_Static_assert(offsetof(struct task, item) == 0, "an item is its task");
