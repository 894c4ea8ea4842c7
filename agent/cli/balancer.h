/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_BALANCER_H
#define FL_AGENT_CLI_BALANCER_H
/* `fairlead drain`, `enable`, `weight` and `reload`: commands for a running `fairleadd --static`. */
#include <stdbool.h>

bool balancer_is_command(int argc, char **argv);
/* Returns the exit status. */
int balancer_main(int argc, char **argv);
#endif
