/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_CONVERGE_TASKS_H
#define FL_AGENT_CLI_SERVICE_CONVERGE_TASKS_H
/* How many of a service's tasks are as wanted, and the lines and bars that show it. */
#include "agent/cli/output/progress.h"

struct converge_tasks {
	struct progress progress;
	json_t *slots; /* of the store: those that are shown; owned */
	bool quiet, begun, done;
};

void converge_open(struct converge_tasks *tasks, bool terminal, bool quiet);
void converge_close(struct converge_tasks *tasks);

/* True: all that should run (or complete) do. `all` are the up-to-date tasks, old ones of a slot
 * too. */
bool converge_update(struct converge_tasks *tasks, const json_t *service, const json_t *all,
		     const json_t *nodes, bool rollback);

void converge_show(struct converge_tasks *tasks, const char *id, const char *text);
void converge_say(struct converge_tasks *tasks, const char *text);
#endif
