/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_BALANCER_H
#define FL_AGENT_CLI_BALANCER_H
#include "agent/cli/cli.h"

extern const struct command balancer_commands[];

/* For struct cli. False also if this node is no manager, or its daemon does not answer. */
bool balancer_has_service(const struct cli *cli, const char *name);
#endif
