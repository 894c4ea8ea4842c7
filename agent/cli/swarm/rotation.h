/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SWARM_ROTATION_H
#define FL_AGENT_CLI_SWARM_ROTATION_H
#include "agent/cli/cli.h"

/* Until every node has a certificate of the new root; shows how far it is unless quiet. 0, or
 * api_error says why not. */
int swarm_rotation_wait(struct cli *cli, bool quiet);
#endif
