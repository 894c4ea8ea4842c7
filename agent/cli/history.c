// SPDX-License-Identifier: BSD-2-Clause
/* A cluster's past changes. */
#include "agent/cli/cli.h"

const struct command history_commands[] = {
    {0},
};
