/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_BALANCER_COMMANDS_H
#define FL_AGENT_BALANCER_COMMANDS_H
/* `drain`, `enable`, `weight` and `reload`: commands for a daemon that runs in static mode. */
#include <stdbool.h>

bool balancer_is_command(int argc, char **argv);
/* Returns the exit status. */
int balancer_main(const char *program, int argc, char **argv);
#endif
