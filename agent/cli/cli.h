/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_CLI_H
#define FL_AGENT_CLI_CLI_H
/* The commands that use a cluster's API. Their errors are in docker's words, and leave as exit code 1. */
#include "agent/command/command.h"

/* The commands of each file. */
extern const struct command swarm_commands[], node_commands[], service_commands[], network_commands[], secret_commands[],
    container_commands[], image_commands[], volume_commands[], system_commands[], import_commands[], cluster_status_commands[];
extern const struct command apply_commands[], deny_commands[], history_commands[];

/* --filter as the API wants it, {"name": {"value": true}}, or NULL if there is none. New. */
json_t *cli_filters(const struct cli *cli);
void cli_filter_add(json_t *filters, const char *name, const char *value);

/* As cli_fail, with what the last request ended with. */
int cli_fail_api(const struct cli *cli);

/* Prints the answer to a change under /fairlead/, and takes it over. err: of the request. Returns the exit code. */
int cli_report_change(const struct cli *cli, int err, json_t *reply);

/* Runs one(cli, argument) for each argument; 1 if any of them failed. */
int cli_each(struct cli *cli, int (*one)(struct cli *cli, const char *argument));

#endif
