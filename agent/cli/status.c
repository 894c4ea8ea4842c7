// SPDX-License-Identifier: BSD-2-Clause
/* `status` of a cluster. */
#include "agent/balancer/status.h"

#include <string.h>

#include "agent/cli/api.h"
#include "agent/cli/cli.h"
#include "agent/status/problem.h"
#include "control/base/json_auto.h"

enum { ANSWER_MS = 4000 };

static bool asks_own_daemon(const struct cli *cli)
{
	char own[sizeof(cli->endpoint->host)];

	snprintf(own, sizeof(own), "unix://%s/fairlead.sock", cli->run_dir);
	return !strcmp(cli->endpoint->host, own);
}

/* The kernel forwards without a daemon, so the node's own tables still have something to tell. */
static int by_api(struct cli *cli)
{
	AUTO_JSON json_t *status = NULL;
	const char *why;

	api_set_timeout(cli->api, ANSWER_MS);
	if (!api_get(cli->api, NULL, &status, "fairlead/status") && status_level_of(status) != STATUS_UNKNOWN)
		return status_command_print(cli, status);
	why = api_error(cli->api);
	if (api_status(cli->api) == 404)
		why = "the daemon is of a release without `status`; upgrade and restart it";
	else if (api_status(cli->api) == 200)
		why = "the daemon's answer is no status";
	if (!asks_own_daemon(cli))
		return status_command_fail(cli, why);
	if (api_status(cli->api))
		return status_command_on_node(cli, why, why);
	return status_command_on_node(cli, "this node's daemon does not answer, so the status is that of its tables", why);
}

const struct command cluster_status_commands[] = {{.name = "status", .run = by_api}, {0}};
