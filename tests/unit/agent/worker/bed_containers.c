/* SPDX-License-Identifier: BSD-2-Clause */
/* Containers that are only told of. */
#include "tests/unit/agent/worker/bed.h"

#include <stdio.h>
#include <unistd.h>

/* -- containers ---------------------------------------------------------------------------------- */
struct container *bed_container(const char *id, enum container_state state)
{
	struct container *container = &bed.containers[bed.container_count++];

	assert_true(bed.container_count <= BED_CONTAINERS);
	json_decref(container->record.labels); /* of one that was here before */
	*container =
	    (struct container){.record = {.stop_grace_ns = 10000000000, .health = bed.health}};
	snprintf(container->record.id, sizeof(container->record.id), "%s", id);
	snprintf(container->name, sizeof(container->name), "name-%.50s", id);
	snprintf(container->log, sizeof(container->log), "%s/log%u", bed.folder,
		 bed.container_count);
	container->record.name = container->name;
	container->record.image_name = container->image;
	container->record.labels = json_object();
	container->view = (struct container_view){.record = &container->record,
						  .folder = bed.folder,
						  .log_path = container->log,
						  .state = state,
						  .error = "",
						  .health = &container->health};
	container->view.pid = state == CONTAINER_RUNNING ? getpid() : 0;
	container->view.started_ns = state > CONTAINER_CREATED;
	return container;
}

struct container_view __wrap_container_view(const struct container *container);
struct container_view __wrap_container_view(const struct container *container)
{
	struct container_view view = container->view;

	view.restarting &= view.state != CONTAINER_RUNNING;
	return view;
}

/* Of which task; those that the cluster gave have IDs by chance. */
static const char *task_of(const struct container *container)
{
	for (const struct task *task = bed.worker.first; task; task = task->next) {
		if (task->container == container ||
		    !strcmp(task->status.container_id, container->record.id))
			return task->order->id;
	}
	return container->record.id;
}

static int begin(struct container *container, const char *what, enum container_state state,
		 container_done *done, void *arg)
{
	const int rc = bed_ask("%s %s", what, task_of(container));
	char later[32];

	if (rc < 0)
		return rc;
	assert_null(container->done);
	container->view.state = state;
	container->done = done;
	container->done_arg = arg;
	/* "later start" fails what had begun. */
	snprintf(later, sizeof(later), "later %s", what);
	container->rc = bed_failure(later);
	return 0;
}

int __wrap_container_create(struct runtime *runtime, const struct container_options *options,
			    container_done *done, void *arg);
int __wrap_container_create(struct runtime *runtime, const struct container_options *options,
			    container_done *done, void *arg)
{
	struct container *container = bed_container(options->id, CONTAINER_CREATING);
	int rc;

	(void)runtime;
	snprintf(container->image, sizeof(container->image), "%s", options->image);
	for (const char *const *label = options->labels; label && *label; label++) {
		const size_t length = strcspn(*label, "=");

		json_object_setn_new(container->record.labels, *label, length,
				     json_string(*label + length + 1));
	}
	if (bed.made)
		bed.made(options);
	rc = begin(container, "create", CONTAINER_CREATING, done, arg);
	if (rc < 0)
		bed.container_count--;
	return rc;
}

int __wrap_container_start(struct container *container, container_done *done, void *arg);
int __wrap_container_start(struct container *container, container_done *done, void *arg)
{
	assert_int_equal(container->view.state, CONTAINER_CREATED);
	container->view.started_ns = (int64_t)bed.now_ms * 1000000;
	return begin(container, "start", CONTAINER_STARTING, done, arg);
}

int __wrap_container_renew(struct container *container, container_done *done, void *arg);
int __wrap_container_renew(struct container *container, container_done *done, void *arg)
{
	assert_true(container->view.state == CONTAINER_CREATED ||
		    container->view.state == CONTAINER_EXITED);
	container->view.started_ns = 0;
	return begin(container, "renew", CONTAINER_EXITED, done, arg);
}

int __wrap_container_delete(struct container *container, container_done *done, void *arg);
int __wrap_container_delete(struct container *container, container_done *done, void *arg)
{
	assert_true(container->view.state == CONTAINER_CREATED ||
		    container->view.state == CONTAINER_EXITED);
	return begin(container, "delete", CONTAINER_DELETING, done, arg);
}

int __wrap_container_stop(struct container *container, int signal, int64_t grace_ns);
int __wrap_container_stop(struct container *container, int signal, int64_t grace_ns)
{
	assert_int_equal(signal, 0);
	assert_int_equal(grace_ns, -1);
	return bed_ask("stop %s", task_of(container));
}

void __wrap_container_set_restarts(struct container *container, bool restarting,
				   unsigned int restarts);
void __wrap_container_set_restarts(struct container *container, bool restarting,
				   unsigned int restarts)
{
	container->view.restarting = restarting;
	container->view.restarts = restarts;
}

void __wrap_container_set_refusal(struct container *container, const char *message);
void __wrap_container_set_refusal(struct container *container, const char *message)
{
	snprintf(container->refusal, sizeof(container->refusal), "%s", message);
}

struct container *__wrap_runtime_find(struct runtime *runtime, const char *id);
struct container *__wrap_runtime_find(struct runtime *runtime, const char *id)
{
	(void)runtime;
	for (unsigned int i = 0; i < bed.container_count; i++) {
		struct container *container = &bed.containers[i];

		if (container->view.state != CONTAINER_DELETING &&
		    (!strcmp(container->name, id) ||
		     !strncmp(container->record.id, id, strlen(id))))
			return container;
	}
	return NULL;
}

void __wrap_runtime_each(struct runtime *runtime,
			 void (*visit)(void *arg, struct container *container), void *arg);
void __wrap_runtime_each(struct runtime *runtime,
			 void (*visit)(void *arg, struct container *container), void *arg)
{
	(void)runtime;
	for (unsigned int i = 0; i < bed.container_count; i++) {
		if (bed.containers[i].view.state != CONTAINER_DELETING)
			visit(arg, &bed.containers[i]);
	}
}

void bed_exit(struct container *container, int code)
{
	container->view.state = CONTAINER_EXITED;
	container->view.pid = 0;
	container->view.exit_code = code;
	container->view.finished_ns = (int64_t)bed.now_ms * 1000000;
	worker_event(&bed.worker, container, CONTAINER_EVENT_EXITED);
	bed_run();
}

void bed_health(struct container *container, enum health_state state)
{
	container->health.state = state;
	worker_event(&bed.worker, container, CONTAINER_EVENT_HEALTH);
	bed_run();
}

/* Its state once that is done. */
static enum container_state next_of(const struct container *container)
{
	switch (container->view.state) {
	case CONTAINER_CREATING:
		return container->rc ? CONTAINER_DELETING : CONTAINER_CREATED;
	case CONTAINER_EXITED: /* is renewed */
		return container->rc ? CONTAINER_EXITED : CONTAINER_CREATED;
	case CONTAINER_STARTING:
		return container->rc ? CONTAINER_EXITED : CONTAINER_RUNNING;
	default:
		return container->rc ? CONTAINER_EXITED : CONTAINER_DELETING;
	}
}

bool bed_answer_one(void)
{
	for (unsigned int i = 0; !bed.holds && i < bed.container_count; i++) {
		struct container *container = &bed.containers[i];
		struct container_view *view = &container->view;
		container_done *done = container->done;
		struct error error;

		if (!done)
			continue;
		container->done = NULL;
		if (view->state == CONTAINER_STARTING && container->rc)
			view->exit_code = 127;
		view->state = next_of(container);
		view->pid = view->state == CONTAINER_RUNNING ? getpid() : 0;
		error_set(&error, container->rc, "container: %s", strerror(-container->rc));
		done(container->done_arg, view->state == CONTAINER_DELETING ? NULL : container,
		     container->rc, &error);
		return true;
	}
	return false;
}
