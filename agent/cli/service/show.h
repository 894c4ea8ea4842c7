/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_SHOW_H
#define FL_AGENT_CLI_SERVICE_SHOW_H
/* Services as a table, and one for people to read. */
#include <stdio.h>

#include "agent/cli/cli.h"

int service_print_all(struct cli *cli, const json_t *services);
void service_pretty(struct cli *cli, const json_t *service, FILE *out);
#endif
