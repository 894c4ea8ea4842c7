/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/standalone.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/worker/internal.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/durable.h"
#include "control/base/nanoseconds.h"

/* Docker's: between two restarts, twice as long each time, until it runs for a while. */
enum { BACKOFF_MS = 100, BACKOFF_MS_MAX = 60000, RAN_S = 10 };

static struct task *find(const struct worker *worker, const struct container *container)
{
	struct task *task = task_find(worker, container_view(container).record->id);

	return task && task->order->own ? task : NULL;
}

bool worker_standalone_is(const struct worker *worker, const struct container *container)
{
	return find(worker, container) != NULL;
}

bool worker_standalone_is_wanted(const struct worker *worker, const char *id)
{
	const struct task *task = task_find(worker, id);

	if (!task || !task->container || task->removed)
		return false;
	if (container_view(task->container).restarting)
		return true;
	return task->desired == FL__TASK_STATE__RUNNING && task->status.state <= FL__TASK_STATE__RUNNING;
}

const Fl__OwnContainer *worker_standalone_order(const struct worker *worker, const char *id)
{
	const struct task *task = task_find(worker, id);

	return task ? task->order->own : NULL;
}

void worker_standalone_each(const struct worker *worker,
			    void (*visit)(void *context, const Fl__Task *order, bool runs),
			    void *context)
{
	for (const struct task *task = worker->first; task; task = task->next) {
		if (task->order->own && task->container && !task->removed)
			visit(context, task->order,
			      container_view(task->container).state == CONTAINER_RUNNING);
	}
}

const char *worker_standalone_named(const struct worker *worker, const char *name)
{
	const struct container *container = runtime_find(worker->runtime, name);

	if (container && !strcmp(container_view(container).record->name, name))
		return container_view(container).record->id;
	for (const struct task *task = worker->first; task; task = task->next) {
		if (task->order->own && !task->container && !task->removed &&
		    !strcmp(task->order->name, name))
			return task->order->id;
	}
	return NULL;
}

/* -- keeping ---------------------------------------------------------------------------------- */
struct syncing {
	uv_work_t work;
	char *folder, *name;
};

static void sync_work(uv_work_t *work)
{
	const struct syncing *syncing = work->data;
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s", syncing->folder, syncing->name) < 0) {
		path = NULL;
		return;
	}
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && !fsync(fd)) /* it may be gone by now */
		(void)durable_sync_folder(syncing->folder);
}

static void synced(uv_work_t *work, int status)
{
	struct syncing *syncing = work->data;

	(void)status;
	free(syncing->folder);
	free(syncing->name);
	free(syncing);
}

/* Nobody says it again after a power cut, as the leader does of the others. */
void standalone_sync(const struct task *task)
{
	struct syncing *syncing = calloc(1, sizeof(*syncing));

	if (!syncing)
		return;
	syncing->work.data = syncing;
	syncing->folder = strdup(task->worker->orders);
	syncing->name = strdup(task->order->id);
	if (!syncing->folder || !syncing->name ||
	    uv_queue_work(task->worker->options.loop, &syncing->work, sync_work, synced))
		synced(&syncing->work, 0);
}

static void keep(struct task *task)
{
	const int rc = task_keep(task);

	if (rc < 0)
		worker_say(task->worker, "warning: container %s: cannot keep its state: %s", task->order->id, strerror(-rc));
}

/* -- whoever waits ---------------------------------------------------------------------------- */
void standalone_tell(struct task *task, int rc, const struct error *error)
{
	standalone_done *done = task->done;

	task->done = NULL;
	if (done)
		done(task->done_context, rc, error);
}

static void restart_later(struct task *task, bool soon, unsigned int restarts);

/* After a failed start that nobody waits for. Its cause may pass: a late uplink, a busy port. */
static void retry(struct task *task, bool after_restart)
{
	Fl__OwnContainer *own = task->order->own;
	/* Only the container's own failures use up the restarts of on-failure:N. The first always
	 * counts, because the count tells the next daemon that the policy has taken over. */
	const bool counts =
	    container_view(task->container).state == CONTAINER_EXITED || !own->restarts;
	Fl__OwnContainer before = *own;

	before.restarts -= !counts;
	if (task->worker->ends || !standalone_restarts(&before, 1, after_restart))
		return;
	own->restarts += counts;
	restart_later(task, false, own->restarts);
	keep(task);
}

void standalone_refused(struct task *task, const char *message)
{
	const int code = task->refusal ? task->refusal : -EIO;
	struct error error;

	error_set(&error, code, "%s", message);
	task->refusal = 0;
	if (task->container) {
		container_set_restarts(task->container, false, task->order->own->restarts);
		container_set_refusal(task->container, message);
	}
	/* One that could not be made leaves nothing, as one that is to go with its end. */
	if (!task->made || task->order->own->remove)
		task->removed = true;
	if (task->container && !task->removed && !task->done)
		retry(task, false);
	standalone_tell(task, code, &error);
}

void standalone_removed(struct task *task)
{
	struct error error;

	task->removed = true;
	error_set(&error, -ENOENT, "container %s was removed before it had started",
		  task->order->name);
	standalone_tell(task, error.code, &error);
}

int worker_standalone_create(struct worker *worker, Fl__Task *order, standalone_done *done,
			     void *context)
{
	struct task *task;
	int rc;

	order->has_desired_state = true;
	order->desired_state = FL__TASK_STATE__READY;
	rc = task_add(worker, order, &task);
	if (rc < 0)
		return rc;
	task->done = done;
	task->done_context = context;
	task_push(task);
	return 0;
}

/* -- again ------------------------------------------------------------------------------------ */
static void begin_again(struct task *task)
{
	struct task_status *status = &task->status;

	uv_timer_stop(&task->timer);
	task->desired = FL__TASK_STATE__RUNNING;
	if (status->state > FL__TASK_STATE__RUNNING) {
		task_status_set(status, FL__TASK_STATE__READY, clock_wall_ns());
		status->error[0] = '\0';
		status->port_count = 0; /* those that were chosen may be others' by now */
		status->exit_code = 0;
		task->draining = task->drained = task->stopping = task->unhealthy = false;
	}
	keep(task);
	task_push(task);
}

int worker_standalone_start(struct worker *worker, const struct container *container,
			    standalone_done *done, void *context)
{
	struct task *task = find(worker, container);

	if (!task)
		return -ENOENT;
	if (task->done || task->removed || !task->made)
		return -EBUSY;
	task->done = done;
	task->done_context = context;
	task->order->own->restarts = 0;
	task->order->own->stopped = false;
	task->backoff_ms = 0;
	container_set_restarts(task->container, false, 0);
	begin_again(task);
	return 0;
}

/* A restart is shown at once, but stored only after its pause: a daemon that starts meanwhile finds the same end, and counts it. */
static void count_restart(struct task *task)
{
	task->order->own->restarts = container_view(task->container).restarts;
}

/* It is due, or was just being made ready: then it stays so. */
static void call_off(struct task *task)
{
	const enum container_state state = container_view(task->container).state;

	count_restart(task);
	container_set_restarts(task->container, false, task->order->own->restarts);
	if (task->status.state > FL__TASK_STATE__RUNNING) {
		uv_timer_stop(&task->timer);
	} else if (state == CONTAINER_CREATED || state == CONTAINER_EXITED) {
		task->desired = FL__TASK_STATE__READY;
		if (task->status.state == FL__TASK_STATE__STARTING)
			task_status_set(&task->status, FL__TASK_STATE__READY, clock_wall_ns());
	}
}

bool worker_standalone_leave(struct worker *worker, const struct container *container)
{
	struct task *task = find(worker, container);
	const bool waits = container_view(container).restarting;

	if (!task)
		return false;
	task->order->own->has_stopped = task->order->own->stopped = true;
	if (waits)
		call_off(task);
	keep(task);
	return waits;
}

void worker_standalone_stay(struct worker *worker, const struct container *container)
{
	struct task *task = find(worker, container);

	if (task)
		task->stays = true;
}

bool standalone_restarts(const Fl__OwnContainer *own, int64_t exit_code, bool after_restart)
{
	const char *policy = own->restart ? own->restart : "";

	if (!strcmp(policy, "always"))
		return after_restart || !own->stopped;
	if (own->stopped)
		return false;
	return !strcmp(policy, "unless-stopped") ||
	       (!strcmp(policy, "on-failure") && exit_code &&
		(!own->restarts_max || own->restarts < own->restarts_max));
}

static void restart_due(uv_timer_t *timer)
{
	struct task *task = timer->data;

	if (!task->container || task->removed || task->worker->ends || task->worker->closing)
		return;
	count_restart(task);
	begin_again(task);
}

static void restart_later(struct task *task, bool soon, unsigned int restarts)
{
	Fl__OwnContainer *own = task->order->own;

	if (soon || task->backoff_ms < BACKOFF_MS)
		task->backoff_ms = BACKOFF_MS;
	else if ((task->backoff_ms *= 2) > BACKOFF_MS_MAX)
		task->backoff_ms = BACKOFF_MS_MAX;
	own->has_restarts = true;
	own->stopped = false; /* "always" overrides its user's stop after a reboot */
	container_set_restarts(task->container, true, restarts);
	uv_timer_start(&task->timer, restart_due, task->backoff_ms, 0);
}

void standalone_ended(struct task *task, bool after_restart)
{
	const Fl__OwnContainer *own = task->order->own;
	const struct container_view view = container_view(task->container);
	const int64_t ran_ns = view.finished_ns - view.started_ns;

	if (task->removed || task->worker->ends)
		return;
	/* The last daemon ended between two tries. */
	if (after_restart && !view.started_ns && own->restarts) {
		retry(task, true);
		return;
	}
	if (!view.started_ns || !standalone_restarts(own, view.exit_code, after_restart)) {
		container_set_restarts(task->container, false, own->restarts);
		task->removed = own->remove && !task->stays;
		task->stays = false;
		return;
	}
	restart_later(task, ran_ns > RAN_S * NS_PER_S || after_restart, own->restarts + 1);
}

/* -- after another agent ---------------------------------------------------------------------- */
void standalone_adopt(struct task *task)
{
	/* Who wanted it has heard that it failed, or nothing. */
	task->made = task->container && task->status.state >= FL__TASK_STATE__READY;
	task->removed = !task->made;
	if (!task->made)
		return;
	container_set_restarts(task->container, false, task->order->own->restarts);
	if (task->status.state == FL__TASK_STATE__FAILED && !container_view(task->container).started_ns)
		container_set_refusal(task->container, task->status.error);
}
