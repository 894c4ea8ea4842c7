/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_TASKS_H
#define FL_AGENT_CLI_TASKS_H
/* The table of "service ps" and "node ps": the newest task of each slot, below it those it
 * followed. */
#include "agent/cli/resolve.h"

extern const struct flag task_flags[];

/* By the flags above. The exit code. */
int tasks_print(struct cli *cli, const json_t *tasks);
#endif
