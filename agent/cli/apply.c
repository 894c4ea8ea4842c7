// SPDX-License-Identifier: BSD-2-Clause
/* A cluster's mesh file. agent/balancer/commands.c has static mode's commands of the same names. */
#include <errno.h>
#include <string.h>

#include "agent/balancer/commands.h"
#include "agent/cli/api.h"
#include "agent/cli/cli.h"
#include "agent/static/bounds.h"
#include "agent/static/difference.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"

/* The answer has the difference and the warnings too. */
static int report_undo(const struct cli *cli)
{
	size_t size;
	const char *text = api_text(cli->api, &size);
	AUTO_JSON json_t *reply = json_loadb(text, size, 0, NULL);

	if (!json_object_get(reply, "undone"))
		return cli_fail_api(cli);
	(void)balancer_print_reply(cli, reply);
	return cli_fail(cli, "%s", json_text(reply, "message") ?: "");
}

/* An earlier manager refuses the parameter "verify", even when it is false. */
static int apply(struct cli *cli)
{
	json_t *file = NULL, *reply = NULL, *query;
	struct error error;
	int err;

	if (mesh_bounds_load(cli_text(cli, "file"), MESH_OF_CLUSTER, &file, &error))
		return cli_fail(cli, "%s", error.message);
	query = json_pack("{sb sb so* so*}", "dry-run", cli_true(cli, "dry-run"), "prune", cli_true(cli, "prune"), "verify",
			  cli_true(cli, "verify") ? json_true() : NULL, "name",
			  json_string(json_file_name(cli_text(cli, "file")).text));
	err = api_call(cli->api, "PUT", query, file, &reply, "fairlead/mesh", NULL);
	if (err && api_status(cli->api) == 409)
		return report_undo(cli);
	return cli_report_change(cli, err, reply);
}

static int export(struct cli *cli)
{
	AUTO_JSON json_t *file = NULL;

	if (api_get(cli->api, NULL, &file, "fairlead/mesh"))
		return cli_fail_api(cli);
	mesh_print(file, stdout);
	if (fflush(stdout) || ferror(stdout))
		return cli_fail(cli, "cannot write the mesh file: %s", strerror(errno));
	return 0;
}

static const struct flag apply_flags[] = {
    {"file", 'f', &flag_string, "The mesh file, or - for the standard input"},
    {"dry-run", 0, &flag_bool, "Check it on all directors and print the difference, but change nothing"},
    {"prune", 0, &flag_bool, "Also remove the settings and the applied services that the file lacks"},
    {"verify", 0, &flag_bool, "Fail unless all of the file's services serve, and undo a change that has broken one"},
    {0},
};

const struct command apply_commands[] = {
    {"apply", "-f FILE", "Apply a mesh file to all nodes", apply, apply_flags, 0, 0, false},
    {"export", "", "Print the running configuration as a mesh file", export, NULL, 0, 0, false},
    {0},
};
