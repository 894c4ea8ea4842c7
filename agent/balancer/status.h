/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_BALANCER_STATUS_H
#define FL_AGENT_BALANCER_STATUS_H
/* `status` from this node's tables. The functions return the exit status, which is the enum status_level. */
#include "agent/command/command.h"

extern const struct command status_commands[];

int status_command_print(const struct cli *cli, const json_t *status);
int status_command_fail(const struct cli *cli, const char *message);
/*
 * The status as this node knows it. problem: why its cluster cannot be asked. failure: the message if the tables cannot be read
 * either. Both may be NULL.
 */
int status_command_on_node(const struct cli *cli, const char *problem, const char *failure);
#endif
