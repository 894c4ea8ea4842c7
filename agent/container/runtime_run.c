/* SPDX-License-Identifier: BSD-2-Clause */
/* A container that runs, and its end. runtime_start.c begins it. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/container/runtime_internal.h"
#include "control/base/clock.h"
#include "control/base/nanoseconds.h"

enum { CODE_UNKNOWN = 255 };

void container_tell(struct container *container, enum container_event event)
{
	const struct runtime_options *options = &container->runtime->options;

	if (options->event)
		options->event(options->arg, container, event);
	runtime_tell_watchers(container, false);
}

/* -- the end ---------------------------------------------------------------------------------- */
static void read_end(struct container *container)
{
	if (!shim_read_exit(container->folder, &container->exit))
		return;
	/* Both are gone, as after a power cut: nobody saw how it ended, and docker says 255 then.
	 */
	if (container->init_fd < 0) {
		container->exit =
		    (struct shim_exit){.exit_code = CODE_UNKNOWN, .finished_ns = clock_wall_ns()};
		return;
	}
	/* The monitor was killed: nobody is left to take its output or to know its end. */
	process_signal(container->init_fd, SIGKILL);
	container->exit =
	    (struct shim_exit){.exit_code = 128 + SIGKILL, .finished_ns = clock_wall_ns()};
	snprintf(container->error, sizeof(container->error),
		 "its monitor was lost, so it was killed");
}

void container_ended(struct container *container)
{
	read_end(container);
	container_exited(container);
}

void container_exited(struct container *container)
{
	container->oom_killed =
	    cgroup_oom_kills(container->runtime->place.cgroups, container->record.cgroup_path) > 0;
	container->state = CONTAINER_EXITED;
	if (container->init_fd >= 0)
		close(container->init_fd);
	container->init_fd = -1;
	container_end_probes(container);
	uv_timer_stop(&container->stop_timer);
	uv_timer_stop(&container->health_timer);
	if (container->monitor_fd >= 0)
		uv_close((uv_handle_t *)&container->monitor, container_handle_closed);
}

static void ended(struct loop_item *item)
{
	struct container *container = (struct container *)item;

	container_ended(container);
	container_tell(container, CONTAINER_EVENT_EXITED);
}

static void monitor_gone(uv_poll_t *poll, int status, int events)
{
	struct container *container = poll->data;

	(void)status, (void)events;
	uv_poll_stop(poll);
	container->found.run = ended;
	loop_queue_push(container->runtime->options.queue, &container->found);
}

/* -- running ---------------------------------------------------------------------------------- */
int container_watch(struct container *container)
{
	if (container->init_fd < 0)
		container->init_fd = process_open(&container->running.init);
	container->monitor_fd = process_open(&container->running.monitor);
	if (container->monitor_fd < 0)
		return container->monitor_fd;
	uv_poll_init(container->runtime->options.loop, &container->monitor, container->monitor_fd);
	container->monitor.data = container;
	container->handles++;
	return uv_poll_start(&container->monitor, UV_READABLE, monitor_gone);
}

void container_begin_running(struct container *container)
{
	container->refusal[0] = '\0';
	container->state = CONTAINER_RUNNING;
	uv_timer_stop(&container->start_timer);
	if (container->late_signal)
		container_kill(container, container->late_signal);
	health_begin(&container->health, &container->record.health, clock_wall_ns());
	container_schedule_probe(container);
}

/* -- stopping --------------------------------------------------------------------------------- */
int container_kill(struct container *container, int signal)
{
	int rc;

	if (container->state == CONTAINER_STARTING) {
		if (signal != SIGKILL)
			return container_signal_early(container, signal);
		container_give_up(container, "it was killed before it had started");
		return 0;
	}
	if (container->state != CONTAINER_RUNNING || container->init_fd < 0)
		return -ESRCH;
	rc = process_signal(container->init_fd, signal);
	/* Who stands still does not hear that it is to end. */
	if (!rc && container->paused &&
	    (signal == SIGKILL || signal == container->record.stop_signal))
		container_pause(container, false);
	return rc;
}

static void grace_over(uv_timer_t *timer)
{
	container_kill(timer->data, SIGKILL);
}

int container_stop(struct container *container, int signal, int64_t grace_ns)
{
	const int number = signal ? signal : container->record.stop_signal;
	const int64_t grace = grace_ns < 0 ? container->record.stop_grace_ns : grace_ns;
	/* Rounded up, and not past what a number holds. */
	const uint64_t grace_ms = ((uint64_t)grace + NS_PER_MS - 1) / NS_PER_MS;
	int rc;

	if (container->state != CONTAINER_RUNNING && container->state != CONTAINER_STARTING)
		return 0;
	rc = container_kill(container, grace_ms ? number : SIGKILL);
	if (rc == -ESRCH && container->state == CONTAINER_RUNNING)
		return 0;
	if (rc < 0 && rc != -ESRCH)
		return rc;
	if (!container->stopping || uv_timer_get_due_in(&container->stop_timer) > grace_ms)
		uv_timer_start(&container->stop_timer, grace_over, grace_ms, 0);
	container->late_signal = rc < 0 ? number : 0;
	container->stopping = true;
	return 0;
}
