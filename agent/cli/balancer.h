/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_BALANCER_H
#define FL_AGENT_CLI_BALANCER_H
#include "agent/cli/cli.h"

extern const struct command balancer_commands[];
#endif
