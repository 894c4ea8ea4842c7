/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_SERVERS_H
#define FL_AGENT_CLI_SERVICE_SERVERS_H
/* Services of ordinary servers in the table of `service ls`, where Docker's fields would read "replicated 0/0 scratch". */
#include "agent/cli/cli.h"

/* Rewrites their cells. rows has one row for each of the API's services, in that order. It asks only if there are such services. */
void service_rows_count_servers(const struct cli *cli, const json_t *services, json_t *rows);
#endif
