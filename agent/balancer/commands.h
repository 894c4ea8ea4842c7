/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_BALANCER_COMMANDS_H
#define FL_AGENT_BALANCER_COMMANDS_H
/* Commands for a daemon that runs in static mode. With --local, `drain`, `enable` and `weight` act on one node of a cluster. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/command/command.h"

/* The commands that both programs have, for command_table_make. */
extern const struct command *const balancer_lists[];

/* What the cluster's commands share with them. */
void balancer_print_changes(const json_t *lines);
/* The answer to a change, {"changes": [...], "warnings": [...]}, as lines or as it is. Returns the exit status. */
int balancer_print_reply(const struct cli *cli, json_t *reply);
/* Whether `drain` is to wait. */
bool balancer_waits(const struct cli *cli);
/* Counts until a backend has no open connection. timeout_ns 0: for ever. */
int balancer_await_idle(int (*count)(void *context, uint64_t *open, struct error *error), void *context, int64_t timeout_ns,
			struct error *error);
#endif
