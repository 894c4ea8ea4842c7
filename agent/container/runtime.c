/* SPDX-License-Identifier: BSD-2-Clause */
/* The list of containers; making and deleting them. */
#include "agent/container/runtime.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "agent/container/monitors.h"
#include "agent/container/runtime_internal.h"
#include "agent/container/sealed.h"
#include "agent/oci/cgroup.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum { DELETE_MS_MAX = 10000 }; /* of crun; what it leaves then is removed all the same */

const char *container_state_text(enum container_state state)
{
	static const char *const texts[] = {"creating", "created", "starting",
					    "running",  "exited",  "removing"};

	return texts[state];
}

static void free_container(struct container *container)
{
	if (container->init_fd >= 0)
		close(container->init_fd);
	record_release(&container->record);
	free(container->folder);
	free(container->log_path);
	free(container);
}

/* They are there as long as it is, and keep the loop alive only while they run. */
static void open_timers(struct container *container)
{
	uv_timer_t *const timers[] = {&container->start_timer, &container->stop_timer,
				      &container->health_timer};

	for (size_t i = 0; i < sizeof(timers) / sizeof(timers[0]); i++) {
		uv_timer_init(container->runtime->options.loop, timers[i]);
		timers[i]->data = container;
		container->handles++;
	}
}

struct container *runtime_add(struct runtime *runtime, const char *id)
{
	struct container *container = calloc(1, sizeof(*container));
	struct container **last = &runtime->first;

	if (!container)
		return NULL;
	container->runtime = runtime;
	container->init_fd = container->monitor_fd = -1;
	if (asprintf(&container->folder, "%s/%s", runtime->options.tasks, id) < 0)
		container->folder = NULL;
	else if (asprintf(&container->log_path, "%s/%s-json.log", container->folder, id) < 0)
		container->log_path = NULL;
	if (!container->log_path) {
		free_container(container);
		return NULL;
	}
	snprintf(container->record.id, sizeof(container->record.id), "%s", id);
	open_timers(container);
	while (*last)
		last = &(*last)->next;
	return *last = container;
}

static void free_runtime(struct runtime *runtime)
{
	seccomp_filters_free(runtime->place.filters);
	apparmor_free(runtime->place.apparmor);
	if (runtime->crun_fd >= 0)
		close(runtime->crun_fd);
	free(runtime->crun_root);
	free(runtime);
}

/* libuv closes handles in no order that one may rely on: the last one counts. */
static void free_if_closed(struct runtime *runtime)
{
	if (runtime->closing || !runtime->timer_closed)
		return;
	if (runtime->closed)
		runtime->closed(runtime->closed_arg);
	free_runtime(runtime);
}

void container_handle_closed(uv_handle_t *handle)
{
	struct container *container = handle->data;
	struct runtime *runtime = container->runtime;

	if (handle == (uv_handle_t *)&container->monitor) {
		close(container->monitor_fd);
		container->monitor_fd = -1;
	}
	if (--container->handles)
		return;
	free_container(container);
	runtime->closing--;
	free_if_closed(runtime);
}

static void close_handles(struct container *container)
{
	uv_handle_t *const handles[] = {
	    (uv_handle_t *)&container->start_timer, (uv_handle_t *)&container->stop_timer,
	    (uv_handle_t *)&container->health_timer,
	    container->monitor_fd < 0 ? NULL : (uv_handle_t *)&container->monitor,
	    container->state == CONTAINER_STARTING && container->operation.done
		? (uv_handle_t *)&container->status
		: NULL};

	for (size_t i = 0; i < sizeof(handles) / sizeof(handles[0]); i++) {
		if (handles[i] && !uv_is_closing(handles[i]))
			uv_close(handles[i], container_handle_closed);
	}
}

void runtime_drop(struct container *container)
{
	struct runtime *runtime = container->runtime;
	struct container **at = &runtime->first;

	while (*at != container)
		at = &(*at)->next;
	*at = container->next;
	loop_queue_remove(runtime->options.queue, &container->found);
	container->dying = true;
	if (container->line)
		attach_line_end(container->line);
	runtime->closing++;
	close_handles(container);
}

static void seal_crun(struct runtime *runtime)
{
	runtime->crun_fd = sealed_copy(runtime->options.crun);
	if (runtime->crun_fd < 0)
		return;
	snprintf(runtime->crun_path, sizeof(runtime->crun_path), "/proc/%d/fd/%d", getpid(),
		 runtime->crun_fd);
	runtime->options.crun = runtime->crun_path;
}

int runtime_open(const struct runtime_options *options, struct runtime **out,
		 struct runtime_report *report, struct error *error)
{
	struct runtime *runtime = calloc(1, sizeof(*runtime));
	struct runtime_report seen = {0};
	int rc;

	if (!runtime || asprintf(&runtime->crun_root, "%s/crun", options->run_folder) < 0) {
		free(runtime);
		return error_set(error, -ENOMEM, "out of memory");
	}
	runtime->options = *options;
	seal_crun(runtime);
	runtime->place = (struct bundle_place){.images = options->images,
					       .tasks = options->tasks,
					       .volumes = options->volumes,
					       .cgroup_parent = options->cgroup_parent,
					       .init_program = options->init_program,
					       .cgroups = cgroup_kind_of_host(),
					       .filters = seccomp_filters_new(),
					       .apparmor = apparmor_new()};
	runtime->place.limits_swap = cgroup_limits_swap(runtime->place.cgroups);
	rc = durable_make_private(options->tasks);
	rc = rc < 0 ? rc : durable_make_private(options->volumes);
	rc = rc < 0 ? rc : durable_make_private(runtime->crun_root);
	if (rc < 0) {
		free_runtime(runtime);
		return error_set(error, rc, "%s, %s: %s", options->tasks, options->run_folder,
				 strerror(-rc));
	}
	monitors_make_group(options->cgroup_parent);
	uv_timer_init(options->loop, &runtime->adopt_timer);
	runtime->adopt_timer.data = runtime;
	rc = runtime_adopt(runtime, &seen, error);
	if (rc < 0) {
		runtime_close(runtime, NULL, NULL);
		return rc;
	}
	*report = seen;
	*out = runtime;
	return 0;
}

static void timer_closed(uv_handle_t *handle)
{
	struct runtime *runtime = handle->data;

	runtime->timer_closed = true;
	free_if_closed(runtime);
}

void runtime_close(struct runtime *runtime, void (*closed)(void *arg), void *arg)
{
	runtime->closed = closed;
	runtime->closed_arg = arg;
	for (struct container *container = runtime->first; container;) {
		struct container *next = container->next;
		container_end_probes(container);
		runtime_drop(container);
		container = next;
	}
	uv_close((uv_handle_t *)&runtime->adopt_timer, timer_closed);
}

static void count_action(const struct container *container)
{
	const struct operation *operation = &container->operation;

	histogram_add(&container->runtime->counters.actions[operation->action],
		      (int64_t)(uv_hrtime() - operation->begun_ns));
}

void container_finish(struct container *container, int rc, const struct error *error)
{
	container_done *done = container->operation.done;

	if (done && !rc)
		count_action(container);
	container->operation.done = NULL;
	if (done)
		done(container->operation.arg, container, rc, error);
}

static void create_work(uv_work_t *work)
{
	struct container *container = work->data;
	struct operation *operation = &container->operation;
	struct container_record record;

	monitors_make_group(container->runtime->options.cgroup_parent);
	operation->rc =
	    bundle_make(&container->runtime->place, operation->options, &record, &operation->error);
	if (!operation->rc)
		container->record = record;
}

static void created(struct loop_item *item)
{
	struct container *container = (struct container *)item;
	const struct operation operation = container->operation;

	if (operation.rc < 0) {
		runtime_drop(container);
		operation.done(operation.arg, NULL, operation.rc, &operation.error);
		return;
	}
	container->state = CONTAINER_CREATED;
	container_finish(container, 0, NULL);
}

_Static_assert(offsetof(struct container, found) == 0, "an item is its container");

static void worked(uv_work_t *work, int status)
{
	struct container *container = work->data;

	(void)status; /* nobody cancels it */
	loop_queue_push(container->runtime->options.queue, &container->found);
}

int container_do_work(struct container *container, uv_work_cb work,
		      void (*then)(struct loop_item *item))
{
	container->operation.work.data = container;
	container->found.run = then;
	return uv_queue_work(container->runtime->options.loop, &container->operation.work, work,
			     worked);
}

int container_create(struct runtime *runtime, const struct container_options *options,
		     container_done *done, void *arg)
{
	struct container *container;

	for (container = runtime->first; container; container = container->next) {
		if (!strcmp(container->record.id, options->id))
			return -EEXIST;
	}
	container = runtime_add(runtime, options->id);
	if (!container)
		return -ENOMEM;
	container->state = CONTAINER_CREATING;
	container->operation = (struct operation){.done = done,
						  .arg = arg,
						  .options = options,
						  .action = RUNTIME_CREATE,
						  .begun_ns = uv_hrtime()};
	return container_do_work(container, create_work, created);
}

static void delete_work(uv_work_t *work)
{
	struct container *container = work->data;

	const struct bundle_place *place = &container->runtime->place;

	(void)cgroup_remove(place->cgroups, container->record.cgroup_path);
	container->operation.rc = bundle_remove(place, &container->record);
}

static void deleted(struct loop_item *item)
{
	struct container *container = (struct container *)item;
	const struct operation operation = container->operation;
	struct error error;

	if (operation.rc < 0) {
		container->state = CONTAINER_EXITED;
		error_set(&error, operation.rc, "%s: cannot remove it: %s", container->folder,
			  strerror(-operation.rc));
		container_finish(container, operation.rc, &error);
		return;
	}
	count_action(container);
	runtime_tell_watchers(container, true);
	runtime_drop(container);
	operation.done(operation.arg, NULL, 0, NULL);
}

/* Whatever crun says: what it does not know any more (after a reboot) needs no deletion. */
static void crun_deleted(struct command *command)
{
	struct container *container = command->arg;

	container_do_work(container, delete_work, deleted);
}

int container_forget(struct container *container, void (*on_end)(struct command *command))
{
	struct runtime *runtime = container->runtime;
	const char *const words[] = {runtime->options.crun,
				     "--root",
				     runtime->crun_root,
				     "--cgroup-manager",
				     "cgroupfs",
				     "delete",
				     "--force",
				     container->record.id,
				     NULL};

	container->deletion = (struct command){.on_end = on_end, .arg = container};
	return command_run(&container->deletion, runtime->options.queue, runtime->options.loop,
			   words, DELETE_MS_MAX);
}

int container_delete(struct container *container, container_done *done, void *arg)
{
	if (container->operation.done ||
	    (container->state != CONTAINER_CREATED && container->state != CONTAINER_EXITED))
		return -EBUSY;
	container->state = CONTAINER_DELETING;
	container->operation = (struct operation){
	    .done = done, .arg = arg, .action = RUNTIME_DELETE, .begun_ns = uv_hrtime()};
	return container_forget(container, crun_deleted);
}

const struct runtime_counters *runtime_counters(const struct runtime *runtime)
{
	return &runtime->counters;
}

void runtime_watch(struct runtime *runtime, struct runtime_watcher *watcher)
{
	watcher->next = runtime->watchers;
	runtime->watchers = watcher;
}

void runtime_unwatch(struct runtime *runtime, struct runtime_watcher *watcher)
{
	struct runtime_watcher **at = &runtime->watchers;

	while (*at && *at != watcher)
		at = &(*at)->next;
	if (*at)
		*at = watcher->next;
}

void runtime_tell_watchers(struct container *container, bool gone)
{
	for (struct runtime_watcher *at = container->runtime->watchers, *next; at; at = next) {
		next = at->next;
		at->changed(at, container, gone);
	}
}

struct container_view container_view(const struct container *container)
{
	return (struct container_view){
	    .record = &container->record,
	    .folder = container->folder,
	    .log_path = container->log_path,
	    .state = container->state,
	    .pid = container->state == CONTAINER_RUNNING ? container->running.init.pid : 0,
	    .started_ns = container->running.started_ns,
	    .finished_ns = container->exit.finished_ns,
	    .exit_code = container->exit.exit_code,
	    .oom_killed = container->oom_killed,
	    .stopping = container->stopping,
	    .paused = container->paused && container->state == CONTAINER_RUNNING,
	    .restarting = container->restarting && container->state != CONTAINER_RUNNING,
	    .restarts = container->restarts,
	    .error = *container->refusal ? container->refusal : container->error,
	    .health = &container->health};
}

struct container *runtime_find(struct runtime *runtime, const char *id)
{
	const size_t length = strlen(id);
	struct container *found = NULL;
	unsigned int count = 0;

	for (struct container *at = runtime->first; at; at = at->next) {
		if (at->state == CONTAINER_CREATING)
			continue;
		if (!strcmp(at->record.id, id) || !strcmp(at->record.name, id))
			return at;
		if (length && !strncmp(at->record.id, id, length)) {
			found = at;
			count++;
		}
	}
	return count == 1 ? found : NULL;
}

void runtime_each(struct runtime *runtime, void (*visit)(void *arg, struct container *container),
		  void *arg)
{
	for (struct container *at = runtime ? runtime->first : NULL, *next; at; at = next) {
		next = at->next;
		if (at->state != CONTAINER_CREATING)
			visit(arg, at);
	}
}
