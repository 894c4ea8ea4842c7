/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_PRUNE_H
#define FL_AGENT_CLI_PRUNE_H
/* "container prune" and its like: the first word of the command says what. */
#include "agent/cli/cli.h"

int prune(struct cli *cli);
extern const struct flag prune_flags[], prune_flags_all[];
#endif
