// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/converge.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "agent/cli/api.h"
#include "agent/cli/service/converge_tasks.h"

enum { POLL_US = 200000 };

#define MONITOR_NORMAL (5 * NS_PER_S)

static volatile sig_atomic_t interrupted;

static void interrupt(int number)
{
	(void)number;
	interrupted = 1;
}

struct watch {
	struct cli *cli;
	const char *name;
	struct converge_tasks tasks;
	int64_t since; /* when it converged, 0: it has not */
	bool converged, rollback;
	const char *last; /* what to say when it is done; in `farewell` */
	char farewell[256];
};

/* What an update's state means: 0 to go on, 1 to end well, -1 to end with an error that is printed.
 */
static int read_update(struct watch *w, const json_t *status)
{
	const char *state = json_text(status, "State") ?: "",
		   *message = json_text(status, "Message") ?: "";

	if (!strcmp(state, "updating")) {
		w->rollback = false;
	} else if (!strcmp(state, "completed")) {
		return !w->converged;
	} else if (!strcmp(state, "paused")) {
		cli_fail(w->cli, "service update paused: %s", message);
		return -1;
	} else if (!strcmp(state, "rollback_started")) {
		if (!w->rollback && *message)
			converge_show(&w->tasks, "rollback", message);
		w->rollback = true;
	} else if (!strcmp(state, "rollback_paused")) {
		cli_fail(w->cli, "service rollback paused: %s", message);
		return -1;
	} else if (!strcmp(state, "rollback_completed")) {
		if (!w->converged) {
			snprintf(w->farewell, sizeof(w->farewell), "%s", message);
			w->last = w->farewell;
		}
		w->rollback = true;
	}
	return 0;
}

/* Counts down while nothing changes. */
static void verify(struct watch *w, int64_t monitor)
{
	char text[96];
	int64_t left;

	if (!w->converged) {
		if (w->since)
			converge_show(&w->tasks, "verify", "Detected task failure");
		w->since = 0;
		return;
	}
	if (!w->since)
		w->since = clock_steady_ns();
	left = monitor - (clock_steady_ns() - w->since);
	snprintf(text, sizeof(text), "Waiting %lld seconds to verify that tasks are stable...",
		 (long long)(left / NS_PER_S + 1));
	if (left >= 0)
		converge_show(&w->tasks, "verify", text);
}

/* One look: 0 to go on, 1 to end well, -1 to end with an error that is printed. */
static int look(struct watch *w)
{
	AUTO_JSON json_t *service = NULL, *tasks = NULL, *nodes = NULL, *filters = json_object();
	int64_t monitor;
	char text[320];
	int end;

	if (api_get(w->cli->api, json_pack("{ss}", "insertDefaults", "false"), &service, "services",
		    w->name))
		return -cli_fail_api(w->cli);
	monitor = json_number_or(json_object_get(json_object_get(service, "Spec"), "UpdateConfig"),
				 "Monitor", 0);
	monitor = monitor ?: MONITOR_NORMAL;
	end = read_update(w, json_object_get(service, "UpdateStatus"));
	if (end)
		return end;
	if (w->converged && clock_steady_ns() - w->since >= monitor) {
		snprintf(text, sizeof(text), "Service %s converged", w->name);
		converge_show(&w->tasks, "verify", text);
		if (w->last)
			converge_show(&w->tasks, "rollback", w->last);
		return 1;
	}
	cli_filter_add(filters, "service", json_text(service, "ID") ?: "");
	cli_filter_add(filters, "_up-to-date", "true");
	if (api_get(w->cli->api, json_pack("{sO}", "filters", filters), &tasks, "tasks") ||
	    api_get(w->cli->api, NULL, &nodes, "nodes"))
		return -cli_fail_api(w->cli);
	w->converged = converge_update(&w->tasks, service, tasks, nodes, w->rollback);
	if (w->converged && json_object_get(service, "JobStatus")) {
		converge_say(&w->tasks, "job complete");
		return 1;
	}
	verify(w, monitor);
	return 0;
}

int converge_wait(struct cli *cli, const char *service, bool quiet)
{
	const struct sigaction stop = {.sa_handler = interrupt};
	struct watch w = {.cli = cli, .name = service};
	char text[320];
	int end;

	interrupted = 0;
	sigaction(SIGINT, &stop, NULL);
	converge_open(&w.tasks, cli->terminal, quiet);
	while (!(end = look(&w)) && !interrupted)
		usleep(POLL_US);
	if (!end && !w.converged) {
		converge_say(&w.tasks, "Operation continuing in background.");
		snprintf(text, sizeof(text), "Use `%s service ps %s` to check progress.",
			 cli->program, service);
		converge_say(&w.tasks, text);
	}
	converge_close(&w.tasks);
	return end < 0;
}
