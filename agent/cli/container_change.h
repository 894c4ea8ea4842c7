/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_CONTAINER_CHANGE_H
#define FL_AGENT_CLI_CONTAINER_CHANGE_H
/* Commands about one container that container.c lists. */
#include "agent/cli/cli.h"

int container_diff(struct cli *cli);
int container_rename(struct cli *cli);
int container_rm(struct cli *cli);
int container_top(struct cli *cli);
int container_wait(struct cli *cli);
#endif
