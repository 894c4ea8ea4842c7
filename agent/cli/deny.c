// SPDX-License-Identifier: BSD-2-Clause
/* Blocks clients on all nodes of a cluster. agent/balancer/commands.c has the rest of the row, and static mode's answer. */
#include <string.h>

#include "agent/cli/api.h"
#include "agent/cli/cli.h"

static json_t *split_clients(char *text)
{
	json_t *clients = json_array();

	while (text)
		json_array_append_new(clients, json_string(strsep(&text, ",")) ?: json_string("(not UTF-8)"));
	return clients;
}

static int deny(struct cli *cli)
{
	json_t *body = json_pack("{so}", cli_true(cli, "remove") ? "remove" : "add", split_clients(cli->args[cli->arg_count - 1]));
	json_t *reply = NULL;
	int err;

	if (cli->arg_count > 1)
		err = api_call(cli->api, "PATCH", NULL, body, &reply, "fairlead/services", cli->args[0], "deny", NULL);
	else
		err = api_call(cli->api, "PATCH", NULL, body, &reply, "fairlead/deny", NULL);
	return cli_report_change(cli, err, reply);
}

const struct command deny_commands[] = {
    {"deny", .run = deny},
    {0},
};
