/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_CONVERGE_H
#define FL_AGENT_CLI_SERVICE_CONVERGE_H
#include "agent/cli/cli.h"

/* Waits until the tasks of a service are as wanted and stay so for as long as its updates are
 * monitored, and shows how far they are unless quiet. Ctrl-C ends the waiting, not the change.
 * Returns the exit code: 1 if an update is paused. */
int converge_wait(struct cli *cli, const char *service, bool quiet);
#endif
