/* SPDX-License-Identifier: BSD-2-Clause */
/* A container's start: its monitor and crun, what they say, and how long that may take. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/child.h"
#include "agent/container/crun_error.h"
#include "agent/container/runtime_internal.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/durable.h"

enum {
	START_MS_MAX = 2 * 60 * 1000,
	CODE_NO_PROGRAM = 127,
	CODE_NOT_RUNNABLE = 126,
	CODE_NOT_STARTED = 128,
};

/* -- a start that is given up -----------------------------------------------------------------
 */
/*
 * crun may wait for ever: for a word from the container, for a file system that does not answer.
 * The monitor's end tells that the start is over, as that of any start.
 */
void container_give_up(struct container *container, const char *why)
{
	const struct bundle_place *place = &container->runtime->place;

	if (container_monitor(container) != MONITOR_ALIVE)
		return; /* it is over */
	container->given_up = why;
	(void)durable_replace(container->folder, SHIM_WORDS, why, strlen(why), 0600);
	if (container->starter > 0)
		process_end_all(container->starter);
	cgroup_end(place->cgroups, container->record.cgroup_path);
}

static void start_too_long(uv_timer_t *timer)
{
	container_give_up(timer->data, "context deadline exceeded: crun hangs");
}

void container_limit_start(struct container *container)
{
	const uint64_t most_ms = container->runtime->options.start_ms_max;

	uv_timer_start(&container->start_timer, start_too_long, most_ms ? most_ms : START_MS_MAX,
		       0);
}

int container_signal_early(const struct container *container, int signal)
{
	const struct bundle_place *place = &container->runtime->place;
	AUTO_FREE char *path = NULL, *text = NULL;
	struct process_id id;
	size_t length;

	if (asprintf(&path, "%s/" SHIM_INIT, container->folder) < 0)
		return -ENOMEM;
	if (durable_read(path, SHIM_FILE_MAX, &text, &length) < 0 ||
	    process_identify(atoi(text), &id) < 0)
		return -ESRCH;
	AUTO_FD int fd = process_open(&id);
	/* The number could be another's by now. */
	if (fd < 0 || !cgroup_holds(place->cgroups, container->record.cgroup_path, id.pid))
		return -ESRCH;
	return process_signal(fd, signal);
}

/* -- how it ends ------------------------------------------------------------------------------ */
/* For the next agent, where crun has left none: it would take the start for one still to come. */
static void keep_words(const struct container *container, const char *words)
{
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s/" SHIM_WORDS, container->folder);
	if (stat(path, &status) < 0 ? errno == ENOENT : !status.st_size)
		(void)durable_replace(container->folder, SHIM_WORDS, words, strlen(words), 0600);
}

void container_not_started(struct container *container, const char *words, struct error *error)
{
	const struct bundle_place *place = &container->runtime->place;
	const bool missing = strstr(words, "not found") || strstr(words, "No such file");
	const bool refused = crun_may_not_execute(words) || strstr(words, "xec format error");

	uv_timer_stop(&container->start_timer);
	uv_timer_stop(&container->stop_timer);
	/* A crun that was killed leaves what it had begun, and nobody would watch over it. */
	cgroup_end(place->cgroups, container->record.cgroup_path);
	keep_words(container, words);
	container->state = CONTAINER_EXITED;
	container->exit = (struct shim_exit){.finished_ns = clock_wall_ns(),
					     .exit_code = missing   ? CODE_NO_PROGRAM
							  : refused ? CODE_NOT_RUNNABLE
								    : CODE_NOT_STARTED};
	error_set(error, -EIO, "starting container failed: %.*s", (int)strcspn(words, "\n"), words);
	memcpy(container->error, error->message, sizeof(container->error));
}

static void not_started(struct container *container, const char *words)
{
	struct error error;

	container_not_started(container, container->given_up ? container->given_up : words, &error);
	container_finish(container, -EIO, &error);
	runtime_tell_watchers(container, false);
}

static void start_over(struct loop_item *item)
{
	struct container *container = (struct container *)item;
	bool is_gone;

	container->words[container->words_length] = '\0';
	if (!strncmp(container->words, "failed\n", 7)) {
		not_started(container, container->words + 7);
		return;
	}
	if (strcmp(container->words, "running\n") != 0 ||
	    shim_read_running(container->folder, &container->running) < 0) {
		not_started(container, "the monitor died");
		return;
	}
	is_gone = container_watch(container) < 0;
	container_begin_running(container);
	container_finish(container, 0, NULL);
	container_tell(container, CONTAINER_EVENT_STARTED);
	/* Only now: a listener that saw the end at the start's event would count it twice. */
	if (is_gone) {
		container_ended(container);
		container_tell(container, CONTAINER_EVENT_EXITED);
	}
}

static void status_closed(uv_handle_t *handle)
{
	struct container *container = handle->data;

	if (!container->dying) {
		container->found.run = start_over;
		loop_queue_push(container->runtime->options.queue, &container->found);
	}
	container_handle_closed(handle);
}

static void give_room(uv_handle_t *handle, size_t wanted, uv_buf_t *buffer)
{
	struct container *container = handle->data;

	(void)wanted;
	/* No room: uv calls back with ENOBUFS, which ends it as EOF does. */
	*buffer = uv_buf_init(container->words + container->words_length,
			      (unsigned int)(COMMAND_OUTPUT_MAX - container->words_length));
}

static void take_status(uv_stream_t *stream, ssize_t got, const uv_buf_t *buffer)
{
	struct container *container = stream->data;

	(void)buffer;
	if (got > 0)
		container->words_length += (size_t)got;
	if (got < 0)
		uv_close((uv_handle_t *)stream, status_closed);
}

/* The memory is not the container's, which may be deleted while its monitor has yet to be reaped.
 */
static void shim_reaped(struct child *child)
{
	free(child);
}

static void shim_exited(struct child *child, int exit_code)
{
	(void)exit_code;
	child_close(child, shim_reaped);
}

/* The lock that its monitor inherits: free, it means that none lives. */
static int take_lock(const struct container *container)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/" SHIM_LOCK, container->folder) < 0)
		return -ENOMEM;
	AUTO_FD int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
		return -errno;
	return steal_fd(&fd);
}

static int spawn_shim(struct container *container, int status, int lock)
{
	const struct runtime_options *options = &container->runtime->options;
	const struct container_record *record = &container->record;
	const int crun = container->runtime->crun_fd;
	struct child *child = calloc(1, sizeof(*child));
	char size[32], files[16];
	const char *words[] = {options->shim,
			       container->folder,
			       record->id,
			       crun < 0 ? options->crun : SHIM_CRUN,
			       container->runtime->crun_root,
			       record->no_log ? "/dev/null" : container->log_path,
			       size,
			       files,
			       record->tty          ? "tty"
			       : record->open_stdin ? "open"
						    : "pipe",
			       record->log_attributes ? record->log_attributes : "",
			       options->cgroup_parent ? options->cgroup_parent : "",
			       record->log_remote,
			       NULL};
	/* Who is attached hears its first word. */
	AUTO_FD int attached = container->line ? attach_line_give(container->line) : -1;
	const int fds[] = {-1,
			   -1,
			   -1,
			   [SHIM_STATUS_FD] = status,
			   [SHIM_LOCK_FD] = lock,
			   [SHIM_CRUN_FD] = crun,
			   [SHIM_ATTACH_FD] = attached};
	const struct child_options spawn = {
	    .words = words, .fds = fds, .fd_count = 7, .own_session = true};
	int rc;

	if (!child)
		return -ENOMEM;
	child->on_exit = shim_exited;
	snprintf(size, sizeof(size), "%" PRId64, record->log_size_bytes_max);
	snprintf(files, sizeof(files), "%u", record->log_files_max);
	rc = child_spawn(child, options->loop, &spawn);
	if (rc < 0) {
		free(child);
		return rc;
	}
	uv_unref((uv_handle_t *)&child->poll); /* it lives on without us */
	container->starter = child->pid;
	return 0;
}

int container_start(struct container *container, container_done *done, void *arg)
{
	uv_loop_t *loop = container->runtime->options.loop;
	AUTO_FD int lock = -1;
	int ends[2], rc;

	if (container->operation.done || container->state != CONTAINER_CREATED)
		return -EBUSY;
	lock = take_lock(container);
	if (lock < 0)
		return lock;
	rc = uv_pipe(ends, UV_NONBLOCK_PIPE, 0);
	if (rc < 0)
		return rc;
	rc = spawn_shim(container, ends[1], lock);
	close(ends[1]);
	if (rc < 0) {
		close(ends[0]);
		return rc;
	}
	uv_pipe_init(loop, &container->status, 0);
	container->handles++;
	uv_pipe_open(&container->status, ends[0]);
	container->status.data = container;
	container->words_length = 0;
	container->state = CONTAINER_STARTING;
	container->operation = (struct operation){
	    .done = done, .arg = arg, .action = RUNTIME_START, .begun_ns = uv_hrtime()};
	container_limit_start(container);
	return uv_read_start((uv_stream_t *)&container->status, give_room, take_status);
}
