/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SWARM_WARNINGS_H
#define FL_AGENT_CLI_SWARM_WARNINGS_H
/* Warns of flags of "swarm" that have no effect. Docker's API answers init and update without warnings. */
#include "agent/cli/cli.h"

/* Before init: of the flags that --force-new-cluster ignores. */
void swarm_warn_of_init(struct cli *cli);
/* After init or update: of values that the cluster does not use. */
void swarm_warn_of_settings(struct cli *cli);
#endif
