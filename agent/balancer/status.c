// SPDX-License-Identifier: BSD-2-Clause
#include "agent/balancer/status.h"

#include <limits.h>
#include <unistd.h>

#include "agent/status/problem.h"
#include "agent/status/rates.h"
#include "agent/status/screen.h"
#include "agent/status/summary.h"
#include "control/base/json_auto.h"
#include "dataplane/dataplane.h"

int status_command_print(const struct cli *cli, const json_t *status)
{
	if (cli->json) {
		json_dumpf(status, stdout, JSON_INDENT(2) | RATES_PRECISION);
		putchar('\n');
	} else {
		status_print(status, stdout);
	}
	if (fflush(stdout) || ferror(stdout))
		return STATUS_UNKNOWN;
	return (int)status_level_of(status);
}

/* A monitor reads only the standard output. */
int status_command_fail(const struct cli *cli, const char *message)
{
	AUTO_JSON json_t *status = json_pack("{ss s[]}", "level", status_level_name(STATUS_UNKNOWN), "problems");

	if (!cli->json) {
		printf("UNKNOWN: %s\n", message);
		return STATUS_UNKNOWN;
	}
	json_object_set_new(problem_add(json_object_get(status, "problems"), STATUS_UNKNOWN, NULL, NULL, "%s", message), "nodes",
			    json_array());
	return status_command_print(cli, status);
}

static const char *mode_of(const char *run_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" DP_APPLIED_FILE, run_dir);
	return access(path, F_OK) ? "cluster" : "static";
}

int status_command_on_node(const struct cli *cli, const char *problem, const char *failure)
{
	AUTO_JSON json_t *problems = json_array(), *status = NULL;
	struct error error;

	if (problem)
		problem_add(problems, STATUS_WARNING, NULL, "systemctl status fairleadd", "%s", problem);
	status = status_of_node(cli->pin_dir, cli->run_dir, mode_of(cli->run_dir), problems, STATUS_BRIEF, &error);
	if (!status)
		return status_command_fail(cli, failure ?: error.message);
	return status_command_print(cli, status);
}

static int on_node(struct cli *cli)
{
	return status_command_on_node(cli, NULL, NULL);
}

const struct command status_commands[] = {
    {.name = "status",
     .arguments = "",
     .about = "Show services, servers, nodes and problems on one screen",
     .on_node = on_node,
     .fail = status_command_fail,
     .topic = TOPIC_SHOW,
     .details = "A manager shows the whole cluster. Any other node shows itself, and its peers as it sees them.\n"
		"The first line and the exit status suit a monitor: 0 OK, 1 warning, 2 critical, 3 unknown.",
     .example = "status"},
    {0},
};
