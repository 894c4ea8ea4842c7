/* SPDX-License-Identifier: BSD-2-Clause */
/* Containers that another agent left: found by their folders. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "agent/container/monitors.h"
#include "agent/container/runtime_internal.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum { LOOK_EVERY_MS = 20 };

int container_monitor(const struct container *container)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/" SHIM_LOCK, container->folder) < 0)
		return -ENOMEM;
	AUTO_FD int fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return durable_is_transient(-errno) ? -errno : MONITOR_NEVER;
	if (!flock(fd, LOCK_EX | LOCK_NB))
		return MONITOR_GONE;
	return errno == EWOULDBLOCK ? MONITOR_ALIVE : -errno;
}

/* A container runs once: a start that failed, or was cut short by a reboot, is its end. */
static void start_failed(struct container *container)
{
	AUTO_FREE char *path = NULL, *words = NULL;
	struct error error;
	size_t length;

	if (asprintf(&path, "%s/" SHIM_WORDS, container->folder) < 0 ||
	    durable_read(path, COMMAND_OUTPUT_MAX, &words, &length) < 0 || !length)
		container_not_started(container, "its start was cut short", &error);
	else
		container_not_started(container, words, &error);
}

/* The agent died between taking the lock and the runtime's first line: nothing has begun. */
static bool never_began(const struct container *container)
{
	AUTO_FREE char *path = NULL;

	return asprintf(&path, "%s/" SHIM_WORDS, container->folder) >= 0 &&
	       access(path, F_OK) < 0 && errno == ENOENT;
}

/* One that has begun to run: it still does, or has ended. */
static int look_at_process(struct container *container, bool has_monitor)
{
	int rc;

	if (container->init_fd < 0)
		container->init_fd = process_open(&container->running.init);
	if (durable_is_transient(container->init_fd))
		return container->init_fd;
	rc = has_monitor ? container_watch(container) : -ESRCH;
	if (!rc) {
		/* An older release left it in the daemon's own group. */
		monitors_enter(container->runtime->options.cgroup_parent,
			       container->running.monitor.pid);
		container->paused = cgroup_is_frozen(container->runtime->place.cgroups,
						     container->record.cgroup_path);
		container_begin_running(container);
		return 0;
	}
	if (rc == -ESRCH)
		rc = shim_read_exit(container->folder, &container->exit);
	if (durable_is_transient(rc))
		return rc;
	if (rc)
		container_ended(container);
	else
		container_exited(container);
	return 0;
}

/* 0: it is known what became of it; -EINPROGRESS: it is starting; another errno: not known. */
static int look(struct container *container)
{
	/* The lock first: what a monitor writes, it writes before it lets go. */
	const int monitor = container_monitor(container);
	const int rc =
	    monitor < 0 ? monitor : shim_read_running(container->folder, &container->running);

	if (monitor < 0 || durable_is_transient(rc))
		return rc;
	if (!rc)
		return look_at_process(container, monitor == MONITOR_ALIVE);
	if (monitor == MONITOR_ALIVE && rc == -ENOENT) {
		container->state = CONTAINER_STARTING;
		return -EINPROGRESS;
	}
	if (container->state != CONTAINER_STARTING &&
	    (monitor == MONITOR_NEVER || never_began(container)))
		container->state = CONTAINER_CREATED;
	else
		start_failed(container);
	return 0;
}

static void look_again(uv_timer_t *timer)
{
	struct runtime *runtime = timer->data;
	bool any = false;

	for (struct container *at = runtime->first; at; at = at->next) {
		/* Those of our own starts have a callback that waits. */
		if (at->state != CONTAINER_STARTING || at->operation.done)
			continue;
		if (look(at) < 0)
			any = true;
		else
			container_tell(at, at->state == CONTAINER_RUNNING ? CONTAINER_EVENT_STARTED
									  : CONTAINER_EVENT_EXITED);
	}
	if (!any)
		uv_timer_stop(timer);
}

static int pin(struct container *container)
{
	struct image_pin pin;
	const int rc =
	    image_store_pin(container->runtime->options.images, container->record.image.text,
			    container->record.id, &pin, NULL);

	if (!rc)
		image_pin_release(&pin);
	return rc;
}

/*
 * A folder whose record is missing (it is half made) or damaged. Nothing says how what runs in
 * it is to be treated, so it is ended; the next open removes the folder.
 */
static int remove_leftover(struct container *container)
{
	const int monitor = container_monitor(container);

	if (monitor < 0)
		return monitor;
	if (monitor != MONITOR_ALIVE)
		return bundle_remove_folder(container->folder);
	if (!shim_read_running(container->folder, &container->running)) {
		AUTO_FD int init = process_open(&container->running.init);
		if (init >= 0)
			process_signal(init, SIGKILL);
	} else {
		process_end_all(process_find(container->folder, container->record.id));
	}
	return 0;
}

static int adopt_one(struct runtime *runtime, const char *id, struct runtime_report *report)
{
	struct container *container = runtime_add(runtime, id);
	struct container_record record;
	int rc;

	if (!container)
		return -ENOMEM;
	(void)chmod(container->folder, 0700); /* older releases let others pass */
	rc = record_read(container->folder, &record);
	if (durable_is_transient(rc))
		return rc;
	if (rc < 0 || strcmp(record.id, id) != 0) {
		if (!rc)
			record_release(&record);
		rc = remove_leftover(container);
		report->leftovers++;
		runtime_drop(container);
		return rc == -ENOMEM ? rc : 0;
	}
	container->record = record;
	(void)pin(container); /* its root is mounted, so it can go on without */
	rc = look(container);
	if (rc == -EINPROGRESS) {
		container->starter = process_find(container->folder, id);
		container_limit_start(container);
		uv_timer_start(&runtime->adopt_timer, look_again, LOOK_EVERY_MS, LOOK_EVERY_MS);
	} else if (rc < 0) {
		return rc;
	}
	if (container->state == CONTAINER_RUNNING || container->state == CONTAINER_STARTING)
		report->adopted++;
	else
		report->ended++;
	return 0;
}

/* As they came, whatever order their folders are read in: `docker ps` has the newest first. */
static void sort_by_age(struct runtime *runtime)
{
	struct container *sorted = NULL, *next;

	for (struct container *container = runtime->first; container; container = next) {
		struct container **at = &sorted;

		next = container->next;
		while (*at && (*at)->record.created_ns <= container->record.created_ns)
			at = &(*at)->next;
		container->next = *at;
		*at = container;
	}
	runtime->first = sorted;
}

int runtime_adopt(struct runtime *runtime, struct runtime_report *report, struct error *error)
{
	AUTO_DIR DIR *dir = opendir(runtime->options.tasks);
	const struct dirent *entry;

	if (!dir)
		return error_set(error, -errno, "%s: %s", runtime->options.tasks, strerror(errno));
	while ((errno = 0, entry = readdir(dir))) {
		if (entry->d_name[0] == '.' || strlen(entry->d_name) > CONTAINER_ID_MAX)
			continue;
		const int rc = adopt_one(runtime, entry->d_name, report);
		if (rc < 0)
			return error_set(error, rc, "%s/%s: %s", runtime->options.tasks,
					 entry->d_name, strerror(-rc));
	}
	if (errno)
		return error_set(error, -errno, "%s: %s", runtime->options.tasks, strerror(errno));
	sort_by_age(runtime);
	return 0;
}
