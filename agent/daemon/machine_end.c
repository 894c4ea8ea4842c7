/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/machine_end.h"

#include <string.h>

#include "control/base/notify.h"
#include "agent/daemon/log.h"
#include "agent/daemon/this_node.h"

#define CONTAINERS_UNIT "fairlead-containers.service"

enum {
	ANSWER_MS_MAX = 30000, /* of a manager that has a whole machine to stop */
	LOOK_MS = 50,
	LOOKS_A_SECOND = 1000 / LOOK_MS,
};

static void timer_closed(uv_handle_t *handle)
{
	struct machine_end *end = handle->data;

	end->done(end->context);
}

static void finish(struct machine_end *end)
{
	loop_queue_close(&end->queue);
	uv_close((uv_handle_t *)&end->timer, timer_closed);
}

/* Each has its own grace period, after which it is killed, so this comes to an end; systemd's
 * patience with us (TimeoutStopSec) is to last as long. */
static void look(uv_timer_t *timer)
{
	struct machine_end *end = timer->data;

	if (worker_has_living(end->worker)) {
		if (end->looks++ % LOOKS_A_SECOND == 0)
			notify_supervisor("EXTEND_TIMEOUT_USEC=30000000");
		return;
	}
	say(LOG_INFO, "all containers have ended");
	finish(end);
}

static void end_containers(struct machine_end *end, const char *reason)
{
	say(LOG_INFO, "%s: ending its containers", reason);
	/* First of all: the others send no more connections, and make these tasks anew. */
	node_close_session(end->node, true);
	worker_end_containers(end->worker);
	uv_timer_start(&end->timer, look, LOOK_MS, LOOK_MS);
}

/* Without systemd the answer is empty. */
static void ask(struct machine_end *end, struct command *question, const char *const *words,
		void (*answered)(struct command *command))
{
	question->on_end = answered;
	question->arg = end;
	if (!notify_has_supervisor() ||
	    command_run(question, &end->queue, end->timer.loop, words, ANSWER_MS_MAX) < 0)
		answered(question);
}

/* A line is "ID UNIT TYPE STATE". The unit's job waits for our end, because we start after it. */
static void jobs_listed(struct command *command)
{
	struct machine_end *end = command->arg;

	if (strstr(command->output, " stop ") || strstr(command->output, " restart ")) {
		end_containers(end, CONTAINERS_UNIT " stops");
		return;
	}
	say(LOG_INFO, "ending; containers and the data plane go on");
	finish(end);
}

static void state_told(struct command *command)
{
	static const char *const words[] = {"systemctl", "list-jobs", "--no-legend", CONTAINERS_UNIT,
					    NULL};
	struct machine_end *end = command->arg;

	if (!strncmp(command->output, "stopping", 8))
		end_containers(end, "the machine goes down");
	else
		ask(end, &end->jobs, words, jobs_listed);
}

void machine_end_begin(struct machine_end *end, uv_loop_t *loop)
{
	/* systemctl(1): "stopping" as soon as shutdown.target is to be reached. */
	static const char *const words[] = {"systemctl", "is-system-running", NULL};

	loop_queue_open(&end->queue, loop);
	uv_timer_init(loop, &end->timer);
	end->timer.data = end;
	ask(end, &end->state, words, state_told);
}
