/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_INSPECT_ANY_H
#define FL_AGENT_CLI_INSPECT_ANY_H
#include "agent/cli/cli.h"

/* "inspect": things of any type, the first that has the name. */
extern const struct flag inspect_any_flags[];
int inspect_any(struct cli *cli);
#endif
