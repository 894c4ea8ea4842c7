/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/exec.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/container/child.h"
#include "agent/container/exec_spec.h"
#include "agent/container/runtime_internal.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "lbtables/array.h"

enum {
	DRAIN_MS = 200,         /* for what is said after the end, by those that were left */
	CODE_NOT_STARTED = 126, /* docker's, whatever the reason */
	WORDS_MAX = 4096,
};

/* Files of one command, in the run folder: FOLDER/exec/PID-NUMBER.what */
enum file { FILE_SPEC, FILE_LOG, FILE_PID, FILE_CONSOLE, FILES };
static const char *const endings[FILES] = {"json", "log", "pid", "tty"};

/*
 *	pipes		input --> crun --> output[2]
 *	terminal	terminal <--> its master, which crun sends to a socket
 */
struct container_exec {
	struct child crun;
	uv_pipe_t input, output[2], terminal;
	uv_timer_t timer;
	uv_poll_t listener, console; /* crun calls, and hands over */
	int listener_fd, console_fd;
	uv_handle_t *open[8]; /* handles that are not closed */
	unsigned int handles;

	struct exec_events events;
	bool tty, paused, full, reported, closed;
	bool running, exited;  /* running: crun is ours to reap */
	bool just_heard;       /* the last read gave bytes */
	unsigned int speaking; /* outputs that have not ended */
	int exit_code;
	struct winsize size;
	char *program;
	char *early; /* typed before there is a terminal; owned */
	size_t early_length;
	char path[FILES][sizeof(((struct sockaddr_un *)0)->sun_path)];
	char block[EXEC_BLOCK];
};

/* -- handles: the memory goes with the last --------------------------------------------------- */
static void keep_handle(struct container_exec *exec, void *handle)
{
	((uv_handle_t *)handle)->data = exec;
	exec->open[exec->handles++] = handle;
}

static void free_exec(struct container_exec *exec)
{
	for (unsigned int i = 0; i < FILES; i++)
		unlink(exec->path[i]);
	free(exec->program);
	free(exec->early);
	free(exec);
}

static void free_if_over(struct container_exec *exec)
{
	if (exec->closed && !exec->handles && !exec->running)
		free_exec(exec);
}

static void handle_closed(uv_handle_t *handle)
{
	struct container_exec *exec = handle->data;

	if (handle == (uv_handle_t *)&exec->listener)
		close(exec->listener_fd);
	if (handle == (uv_handle_t *)&exec->console)
		close(exec->console_fd);
	for (unsigned int i = 0; i < exec->handles; i++) {
		if (exec->open[i] == handle)
			exec->open[i] = exec->open[--exec->handles];
	}
	free_if_over(exec);
}

static void close_handle(void *handle)
{
	if (!uv_is_closing(handle))
		uv_close(handle, handle_closed);
}

static bool is_open(const struct container_exec *exec, const void *handle)
{
	for (unsigned int i = 0; i < exec->handles; i++) {
		if (exec->open[i] == handle)
			return !uv_is_closing(handle);
	}
	return false;
}

/* -- the end ---------------------------------------------------------------------------------- */
/* Where crun has words of its own, the command never ran. */
static bool read_refusal(const struct container_exec *exec, char *out, size_t size)
{
	AUTO_FREE char *words = NULL;
	size_t length;

	if (durable_read(exec->path[FILE_LOG], WORDS_MAX, &words, &length) < 0 || !length)
		return false;
	exec_spec_refusal(words, exec->program, out, size);
	return true;
}

static void report(struct container_exec *exec)
{
	char words[WORDS_MAX];

	if (exec->reported || exec->closed)
		return;
	exec->reported = true;
	uv_timer_stop(&exec->timer);
	if (exec->exit_code && read_refusal(exec, words, sizeof(words)))
		exec->events.ended(exec->events.arg, CODE_NOT_STARTED, words);
	else
		exec->events.ended(exec->events.arg, exec->exit_code, NULL);
}

static void drained(uv_timer_t *timer)
{
	report(timer->data);
}

/* Timers come before reads: a loop that stood still has yet to look whether it was silence. */
static void silent(uv_timer_t *timer)
{
	uv_timer_start(timer, drained, 1, 0);
}

/* Somebody else may hold the outputs open: silence is the end too, but not while nobody listens. */
static void look(struct container_exec *exec)
{
	if (exec->exited && !exec->closed && !exec->paused)
		uv_timer_start(&exec->timer, silent, exec->speaking ? DRAIN_MS : 0, 0);
}

static void reaped(struct child *child)
{
	struct container_exec *exec = child->poll.data;

	exec->running = false;
	free_if_over(exec);
}

static void ended(struct child *child, int exit_code)
{
	struct container_exec *exec = child->poll.data;

	exec->exited = true;
	exec->exit_code = exit_code;
	child_close(child, reaped);
	look(exec);
}

/* -- what it says ----------------------------------------------------------------------------- */
static void give_room(uv_handle_t *handle, size_t wanted, uv_buf_t *buffer)
{
	struct container_exec *exec = handle->data;

	(void)wanted;
	*buffer = uv_buf_init(exec->block, sizeof(exec->block));
}

static void take(uv_stream_t *stream, ssize_t got, const uv_buf_t *buffer)
{
	struct container_exec *exec = stream->data;
	/* libuv takes a short read after a hang-up for the end, but a terminal gives 4,095 bytes at
	 * a time. Its real end is EIO. */
	const bool too_early = exec->tty && got == UV_EOF && exec->just_heard;

	exec->just_heard = got > 0;
	if (too_early && !uv_read_start(stream, give_room, take))
		return;
	if (got < 0) {
		uv_read_stop(stream);
		exec->speaking--;
		close_handle(stream);
	} else if (got > 0) {
		exec->events.said(exec->events.arg,
				  stream == (uv_stream_t *)&exec->output[1] ? LOG_STDERR
									    : LOG_STDOUT,
				  buffer->base, (size_t)got);
	}
	look(exec);
}

void container_exec_pause(struct container_exec *exec, bool paused)
{
	uv_pipe_t *const outputs[] = {&exec->terminal, &exec->output[0], &exec->output[1]};

	exec->paused = paused;
	if (paused)
		uv_timer_stop(&exec->timer);
	for (size_t i = 0; i < sizeof(outputs) / sizeof(outputs[0]); i++) {
		if (!is_open(exec, outputs[i]))
			continue;
		if (paused)
			uv_read_stop((uv_stream_t *)outputs[i]);
		else
			uv_read_start((uv_stream_t *)outputs[i], give_room, take);
	}
	look(exec);
}

/* -- what it is told -------------------------------------------------------------------------- */
struct piece {
	uv_write_t write;
	char bytes[];
};

static void written(uv_write_t *write, int status)
{
	struct container_exec *exec = write->handle->data;

	(void)status; /* it does not read any more: its end will come */
	if (exec->full && !exec->closed &&
	    write->handle->write_queue_size < EXEC_INPUT_WAITING_MAX / 2) {
		exec->full = false;
		if (exec->events.drained)
			exec->events.drained(exec->events.arg);
	}
	free(write);
}

static int keep_early(struct container_exec *exec, const void *bytes, size_t length)
{
	if (!array_add_bytes(&exec->early, &exec->early_length, bytes, length))
		return -ENOMEM;
	exec->full = exec->early_length > EXEC_INPUT_WAITING_MAX;
	return exec->full ? -ENOBUFS : 0;
}

int container_exec_write(struct container_exec *exec, const void *bytes, size_t length)
{
	uv_stream_t *stream = (uv_stream_t *)(exec->tty ? &exec->terminal : &exec->input);
	struct piece *piece;
	uv_buf_t buffer;

	if (is_open(exec, &exec->listener) || is_open(exec, &exec->console))
		return keep_early(exec, bytes, length);
	if (!is_open(exec, stream))
		return -EPIPE;
	piece = malloc(sizeof(*piece) + length);
	if (!piece)
		return -ENOMEM;
	memcpy(piece->bytes, bytes, length);
	buffer = uv_buf_init(piece->bytes, (unsigned int)length);
	if (uv_write(&piece->write, stream, &buffer, 1, written) < 0) {
		free(piece);
		return -EPIPE;
	}
	exec->full = stream->write_queue_size > EXEC_INPUT_WAITING_MAX;
	return exec->full ? -ENOBUFS : 0;
}

static void input_flushed(uv_shutdown_t *shutdown, int status)
{
	(void)status;
	close_handle(shutdown->handle);
	free(shutdown);
}

void container_exec_end_input(struct container_exec *exec)
{
	uv_shutdown_t *shutdown;

	if (!is_open(exec, &exec->input))
		return;
	shutdown = calloc(1, sizeof(*shutdown));
	if (shutdown && !uv_shutdown(shutdown, (uv_stream_t *)&exec->input, input_flushed))
		return;
	free(shutdown);
	close_handle(&exec->input);
}

/* -- the terminal ----------------------------------------------------------------------------- */
void container_exec_resize(struct container_exec *exec, unsigned short rows, unsigned short columns)
{
	uv_os_fd_t fd;

	exec->size = (struct winsize){.ws_row = rows, .ws_col = columns};
	if (is_open(exec, &exec->terminal) && !uv_fileno((uv_handle_t *)&exec->terminal, &fd))
		ioctl(fd, TIOCSWINSZ, &exec->size);
}

static void open_terminal(struct container_exec *exec, int fd)
{
	uv_pipe_init(exec->timer.loop, &exec->terminal, 0);
	keep_handle(exec, &exec->terminal);
	if (uv_pipe_open(&exec->terminal, fd) < 0) {
		close(fd);
		return;
	}
	if (exec->size.ws_row)
		ioctl(fd, TIOCSWINSZ, &exec->size);
	if (!exec->paused)
		uv_read_start((uv_stream_t *)&exec->terminal, give_room, take);
	if (exec->early_length)
		container_exec_write(exec, exec->early, exec->early_length);
}

/* The one descriptor in a message; -1: there is none. */
static int receive_fd(int socket)
{
	union {
		struct cmsghdr header;
		char room[CMSG_SPACE(sizeof(int))];
	} control;
	char name[256];
	struct iovec vector = {name, sizeof(name)};
	struct msghdr message = {.msg_iov = &vector,
				 .msg_iovlen = 1,
				 .msg_control = &control,
				 .msg_controllen = sizeof(control)};
	const struct cmsghdr *header;
	int fd = -1;

	if (recvmsg(socket, &message, MSG_CMSG_CLOEXEC) < 0)
		return -1;
	header = CMSG_FIRSTHDR(&message);
	if (header && header->cmsg_type == SCM_RIGHTS && header->cmsg_len == CMSG_LEN(sizeof(int)))
		memcpy(&fd, CMSG_DATA(header), sizeof(int));
	return fd;
}

static void handed_over(uv_poll_t *poll, int status, int events)
{
	struct container_exec *exec = poll->data;
	const int fd = receive_fd(exec->console_fd);

	(void)status, (void)events;
	uv_poll_stop(poll);
	close_handle(poll);
	if (fd >= 0)
		open_terminal(exec, fd);
	look(exec);
}

static void called(uv_poll_t *poll, int status, int events)
{
	struct container_exec *exec = poll->data;

	(void)status, (void)events;
	exec->console_fd = accept4(exec->listener_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (exec->console_fd < 0)
		return;
	uv_poll_stop(poll);
	close_handle(poll);
	uv_poll_init(poll->loop, &exec->console, exec->console_fd);
	keep_handle(exec, &exec->console);
	uv_poll_start(&exec->console, UV_READABLE, handed_over);
	look(exec);
}

static int listen_for_terminal(struct container_exec *exec, uv_loop_t *loop)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	memcpy(address.sun_path, exec->path[FILE_CONSOLE], sizeof(address.sun_path));
	if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
	    listen(fd, 1) < 0)
		return -errno;
	exec->listener_fd = steal_fd(&fd);
	uv_poll_init(loop, &exec->listener, exec->listener_fd);
	keep_handle(exec, &exec->listener);
	return uv_poll_start(&exec->listener, UV_READABLE, called);
}

/* -- the start -------------------------------------------------------------------------------- */
/* One end for us, one for crun: real pipes, for programs open /dev/stdout, which no socket allows.
 */
static int make_pipe(struct container_exec *exec, uv_loop_t *loop, uv_pipe_t *ours, bool input,
		     int *theirs)
{
	int ends[2];
	const int rc = uv_pipe(ends, input ? 0 : UV_NONBLOCK_PIPE, input ? UV_NONBLOCK_PIPE : 0);

	if (rc < 0)
		return rc;
	uv_pipe_init(loop, ours, 0);
	keep_handle(exec, ours);
	uv_pipe_open(ours, ends[input]);
	*theirs = ends[!input];
	return 0;
}

static int make_pipes(struct container_exec *exec, uv_loop_t *loop, bool input, int fds[3])
{
	int rc = input ? make_pipe(exec, loop, &exec->input, true, &fds[0]) : 0;

	rc = rc < 0 ? rc : make_pipe(exec, loop, &exec->output[0], false, &fds[1]);
	return rc < 0 ? rc : make_pipe(exec, loop, &exec->output[1], false, &fds[2]);
}

static int start_crun(struct container_exec *exec, const struct container *container,
		      const int *fds)
{
	const struct runtime *runtime = container->runtime;
	const char *id = container->record.id;
	const char *const words[] = {runtime->options.crun,
				     "--root",
				     runtime->crun_root,
				     "--cgroup-manager",
				     "cgroupfs",
				     "--log",
				     exec->path[FILE_LOG],
				     "exec",
				     "--process",
				     exec->path[FILE_SPEC],
				     "--pid-file",
				     exec->path[FILE_PID],
				     exec->tty ? "--console-socket" : id,
				     exec->tty ? exec->path[FILE_CONSOLE] : NULL,
				     exec->tty ? id : NULL,
				     NULL};
	int rc;

	exec->crun.on_exit = ended;
	rc = child_spawn(&exec->crun, runtime->options.loop,
			 &(struct child_options){
			     .words = words, .fds = fds, .fd_count = 3, .own_session = true});
	exec->crun.poll.data = exec;
	exec->running = rc == 0;
	return rc;
}

static int spawn(struct container_exec *exec, const struct container *container,
		 const struct exec_options *wanted)
{
	uv_loop_t *loop = container->runtime->options.loop;
	const bool pipes = !exec->tty && !wanted->alone;
	int fds[3] = {-1, -1, -1}, rc = 0;

	if (exec->tty)
		rc = listen_for_terminal(exec, loop);
	else if (pipes)
		rc = make_pipes(exec, loop, wanted->input, fds);
	rc = rc < 0 ? rc : start_crun(exec, container, fds);
	for (int i = 0; i < 3; i++) {
		if (fds[i] >= 0)
			close(fds[i]);
	}
	exec->speaking = exec->tty ? 1 : pipes ? 2 : 0;
	for (int i = 0; !rc && pipes && i < 2; i++)
		uv_read_start((uv_stream_t *)&exec->output[i], give_room, take);
	return rc;
}

static int name_files(struct container_exec *exec, struct runtime *runtime)
{
	AUTO_FREE char *folder = NULL;
	int rc;

	if (asprintf(&folder, "%s/exec", runtime->options.run_folder) < 0)
		return -ENOMEM;
	rc = durable_make_private(folder); /* crun's log is open to all */
	if (rc < 0)
		return rc;
	runtime->exec_count++;
	for (unsigned int i = 0; i < FILES; i++) {
		const int length = snprintf(exec->path[i], sizeof(exec->path[i]), "%s/%d-%u.%s",
					    folder, (int)getpid(), runtime->exec_count, endings[i]);
		if ((size_t)length >= sizeof(exec->path[i]))
			return -ENAMETOOLONG;
		unlink(exec->path[i]); /* of a daemon that had our PID and died */
	}
	return 0;
}

int container_exec_start(struct container *container, const struct exec_options *options,
			 const struct exec_events *events, struct container_exec **out,
			 struct error *error)
{
	const struct container_view view = container_view(container);
	struct container_exec *exec;
	int rc;

	if (view.state != CONTAINER_RUNNING)
		return error_set(error, -ESRCH, "Container %s is not running", view.record->id);
	exec = calloc(1, sizeof(*exec));
	if (!exec)
		return error_set(error, -ENOMEM, "out of memory");
	exec->events = *events;
	exec->tty = options->tty;
	exec->program = options->args && *options->args ? strdup(*options->args) : strdup("");
	uv_timer_init(container->runtime->options.loop, &exec->timer);
	keep_handle(exec, &exec->timer);
	apparmor_ready(container->runtime->place.apparmor);
	rc = name_files(exec, container->runtime);
	rc = rc < 0 ? error_set(error, rc, "%s: %s", container->runtime->options.run_folder,
				strerror(-rc))
		    : exec_spec_write(&view, options, exec->path[FILE_SPEC], error);
	if (!rc && (rc = spawn(exec, container, options)) < 0)
		error_set(error, rc, "%s: %s", container->runtime->options.crun, strerror(-rc));
	if (rc < 0) {
		container_exec_close(exec);
		return rc;
	}
	*out = exec;
	return 0;
}

int container_exec_pid(const struct container_exec *exec)
{
	AUTO_FREE char *text = NULL;
	size_t length;

	return durable_read(exec->path[FILE_PID], 32, &text, &length) < 0 ? 0 : atoi(text);
}

void container_exec_close(struct container_exec *exec)
{
	exec->closed = true;
	if (exec->running)
		uv_unref((uv_handle_t *)&exec->crun.poll); /* it need not end before we do */
	for (unsigned int i = exec->handles; i--;)
		close_handle(exec->open[i]);
}
