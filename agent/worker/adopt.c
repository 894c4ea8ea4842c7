/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What another agent left: tasks as it kept them, and the containers, namespaces and files that
 * exist. What belongs to no task goes. A task that was half prepared is prepared anew.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/worker/internal.h"
#include "agent/worker/task_files.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"

#define TASK_LABEL "com.docker.swarm.task.id"

const char *worker_task_of(const struct worker *worker, const struct container *container)
{
	const struct container_record *record = container_view(container).record;
	const struct task *own = task_find(worker, record->id);

	return own ? own->order->id : json_text(record->labels, TASK_LABEL);
}

static int read_orders(struct worker *worker)
{
	struct message_files kept;
	int rc =
	    message_files_open(&kept, &fl__task__descriptor, worker->options.state, "worker/tasks");

	for (size_t i = 0; i < kept.count; i++) {
		Fl__Task *order = (Fl__Task *)kept.items[i];
		struct task *task;

		if (rc < 0) {
			fl__task__free_unpacked(order, NULL);
			continue;
		}
		rc = task_add(worker, order, &task);
		if (rc || !order->status)
			continue;
		task_status_read(order->status, &task->status);
		/* task_drain has recorded that its health check failed. */
		task->unhealthy = order->status->state == FL__TASK_STATE__RUNNING &&
				  order->status->has_healthy && !order->status->healthy;
	}
	kept.count = 0;
	worker->orders = steal_ptr(&kept.folder);
	message_files_close(&kept);
	return rc;
}

static void match(void *arg, struct container *container)
{
	struct worker *worker = arg;
	const char *id = worker_task_of(worker, container);
	struct task *task = id ? task_find(worker, id) : NULL;

	if (task && !task->container)
		task->container = container;
}

static bool is_there(const char *folder, const char *name)
{
	AUTO_FREE char *path = NULL;
	struct stat stat_;

	return asprintf(&path, "%s/%s", folder, name) >= 0 && !stat(path, &stat_);
}

/* Calls remove_ for each name in the folder that no prepared task has. */
static void sweep(const struct worker *worker, const char *folder,
		  int (*remove_)(const char *folder, const char *id))
{
	AUTO_DIR DIR *dir = opendir(folder);
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		const struct task *task = task_find(worker, entry->d_name);

		if (entry->d_name[0] != '.' &&
		    (!task || task->status.state < FL__TASK_STATE__READY))
			remove_(folder, entry->d_name);
	}
}

/* While nobody is served yet: the loop may wait for it. */
static void adopt_names(const struct task *task)
{
	struct network_plan plan;
	struct error error;
	int rc;

	task_plan(task, &plan);
	if (!task->belongings || !task_has_names(&plan))
		return;
	rc = worker_names_open(task->worker, &error);
	rc = rc < 0 ? rc : task_name(task, &plan, &error);
	if (rc < 0)
		worker_say(task->worker, "warning: task %s asks for names in vain: %s", task->order->id, error.message);
}

static void adopt(struct task *task)
{
	const struct worker *worker = task->worker;
	const char *id = task->order->id;
	struct error error;

	task->belongings = is_there(worker->namespaces, id) || is_there(worker->files, id);
	if (task->belongings) {
		task_adopt_links(task);
		task_allow(task);
	}
	if (task->status.state > FL__TASK_STATE__RUNNING ||
	    task->status.state < FL__TASK_STATE__READY)
		return;
	if (!task->container) {
		task_status_fail(&task->status, "its container is gone", clock_wall_ns());
		return;
	}
	switch (container_view(task->container).state) {
	case CONTAINER_CREATED:
		if (!task->belongings && !task->order->own)
			task_status_fail(&task->status, "the node was restarted", clock_wall_ns());
		adopt_names(task);
		return;
	case CONTAINER_STARTING: /* an event will tell */
		task_status_set(&task->status, FL__TASK_STATE__STARTING, clock_wall_ns());
		break;
	default:
		task_settle(task);
	}
	if (task->status.state > FL__TASK_STATE__RUNNING)
		return;
	adopt_names(task);
	if (task_publish(task, &error) < 0)
		worker_say(task->worker, "warning: task %s: %s", id, error.message);
	/* It may have closed its listener already. The first apply, which comes before the task's
	 * first step, must not hand it new connections again. */
	if (task->published && (task->desired > FL__TASK_STATE__COMPLETE || task->unhealthy))
		task_drain(task);
}

/* Other nodes may still send new connections to a task that has ended. The data plane passes them
 * on only if it knows the task. */
static void adopt_ended(struct task *task)
{
	const int64_t age_ms = (clock_wall_ns() - task->status.at_ns) / 1000000;
	struct mesh_apply *mesh = task->worker->mesh;
	const char *id = task->order->id;
	char interface[IF_NAMESIZE];
	struct network_plan plan;
	int link;

	if (task->status.state <= FL__TASK_STATE__RUNNING || age_ms > MESH_ENDED_MS)
		return;
	link = task_plan(task, &plan);
	if (link < 0)
		return;
	network_interface(id, (unsigned int)link, interface);
	if (!mesh_apply_set_task(mesh, id, interface, &plan.links[link]))
		mesh_apply_remove_task(mesh, id);
}

static void adopt_own(struct task *task)
{
	standalone_adopt(task);
	if (!task->removed)
		adopt(task);
	if (!task->removed && task->status.state > FL__TASK_STATE__RUNNING)
		standalone_ended(task, true);
}

static int add_copy(struct worker *worker, const Fl__Task *order, struct task **task)
{
	ProtobufCMessage *copy = message_copy(&order->base);

	return copy ? task_add(worker, (Fl__Task *)copy, task) : -ENOMEM;
}

/* Containers of tasks that nobody knows any more: made by a task that is then forgotten. */
static void add_lost(void *arg, struct container *container)
{
	struct worker *worker = arg;
	const char *id = worker_task_of(worker, container);
	Fl__Task lost = FL__TASK__INIT;
	struct task *task;

	if (!id || !message_files_id_valid(id) || task_find(worker, id))
		return;
	lost.id = (char *)id;
	lost.has_desired_state = true;
	lost.desired_state = FL__TASK_STATE__REMOVE;
	if (add_copy(worker, &lost, &task) < 0)
		return;
	task->container = container;
	task->removed = task->belongings = true;
	task_status_set(&task->status, FL__TASK_STATE__STARTING, clock_wall_ns());
}

int worker_adopt(struct worker *worker, struct error *error)
{
	int rc = read_orders(worker);
	bool has_links = false;

	if (rc < 0)
		return error_set(error, rc, "%s/worker/tasks: %s", worker->options.state,
				 strerror(-rc));
	runtime_each(worker->runtime, match, worker);
	runtime_each(worker->runtime, add_lost, worker);
	sweep(worker, worker->namespaces, network_remove);
	sweep(worker, worker->files, task_files_remove);
	for (size_t i = 0; i < worker->networks.count; i++)
		worker_warn_of_network(worker, (const Fl__Network *)worker->networks.items[i]);
	for (struct task *task = worker->first; task; task = task->next) {
		if (task->order->own) {
			adopt_own(task);
		} else if (!task->removed) {
			adopt(task);
			adopt_ended(task);
		}
		has_links |= task->allowed.count > 0;
		task_push(task);
	}
	if (has_links)
		outside_want(&worker->outside, true);
	older_links_open(worker);
	return 0;
}
