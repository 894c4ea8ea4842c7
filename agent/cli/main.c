// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead`: docker's grammar for the cluster, and what agent/show/local_view.h shows of this node. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/balancer/commands.h"
#include "agent/show/local_view.h"
#include "agent/show/task_view.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/balancer.h"
#include "agent/cli/help.h"
#include "agent/static/control.h"
#include "dataplane/dataplane.h"

/* Docker's words for a wrong number of arguments. */
static int refuse_arguments(const struct cli *cli)
{
	const struct command *command = cli->command;
	const char *see = "Run", *plural = command->args_min == 1 ? "" : "s";

	fprintf(stderr, "%s: '%s %s' ", cli->program, cli->program, command->name);
	if (!command->args_max) {
		fputs("accepts no arguments", stderr);
	} else if (command->args_min == command->args_max) {
		fprintf(stderr, "requires %d argument%s", command->args_min, plural);
	} else if (command->args_max == ARGS_MANY) {
		fprintf(stderr, "requires at least %d argument%s", command->args_min, plural);
		see = "See";
	} else if (!command->args_min) {
		fprintf(stderr, "requires at most %d argument%s", command->args_max,
			command->args_max == 1 ? "" : "s");
	} else {
		fprintf(stderr, "requires at least %d and at most %d arguments", command->args_min,
			command->args_max);
	}
	fprintf(stderr, "\n\nUsage:  %s %s%s%s%s\n\n%s '%s %s --help' for more information\n",
		cli->program, command->name, command->flags ? " [OPTIONS]" : "",
		*command->arguments ? " " : "", command->arguments, see, cli->program,
		command->name);
	return 1;
}

static int run(struct cli *cli, int argc, char **argv)
{
	AUTO_JSON json_t *flags = json_object();
	const struct command *command = cli->command;
	struct error error = {0};
	const int count = flags_parse(command->flags, command->stops, argc, argv, flags, &error);
	int code;

	if (count < 0) {
		fprintf(stderr,
			"%s\n\nUsage:  %s %s%s%s%s\n\nRun '%s %s --help' for more information\n",
			error.message, cli->program, command->name,
			command->flags ? " [OPTIONS]" : "", *command->arguments ? " " : "",
			command->arguments, cli->program, command->name);
		return 125;
	}
	cli->flags = flags;
	cli->args = argv;
	cli->arg_count = (size_t)count;
	if (cli_true(cli, "help")) {
		help_command(cli->program, command, stdout);
		return 0;
	}
	if (count < command->args_min ||
	    (command->args_max != ARGS_MANY && count > command->args_max))
		return refuse_arguments(cli);
	if (endpoint_is_standard(cli->endpoint) && strncmp(command->name, "import", strlen("import")) != 0 &&
	    access(strstr(ENDPOINT_STANDARD, DP_RUN_DIR), F_OK) && control_is_listening(DP_RUN_DIR))
		return strcmp(command->name, "version")
			   ? cli_fail(cli, "`%s` needs a cluster, and this node runs in static mode; see `fairlead services`",
				      command->name)
			   : puts("fairlead " FL_VERSION " (static mode)") < 0;
	cli->api = api_open(cli->endpoint);
	if (!cli->api)
		return cli_fail(cli, "out of memory");
	code = command->run(cli);
	api_close(cli->api);
	return code;
}

static int unknown(const struct cli *cli, const char *group, const char *word)
{
	fprintf(stderr, "%s: unknown command: %s %s%s%s\n\n", cli->program, cli->program,
		group ?: "", group ? " " : "", word);
	if (group)
		fprintf(stderr, "Usage:  %s %s\n\n", cli->program, group);
	fprintf(stderr, "Run '%s %s%s--help' for more information\n", cli->program, group ?: "",
		group ? " " : "");
	return 1;
}

static int dispatch(struct cli *cli, int argc, char **argv)
{
	const char *word = argv[0];

	if (!command_is_group(word)) {
		cli->command = command_find(NULL, word);
		return cli->command ? run(cli, argc - 1, argv + 1) : unknown(cli, NULL, word);
	}
	if (argc == 1 || !strcmp(argv[1], "--help") || !strcmp(argv[1], "help")) {
		help_group(cli->program, word, argc == 1 ? stderr : stdout);
		return 0;
	}
	cli->command = command_find(word, argv[1]);
	return cli->command ? run(cli, argc - 2, argv + 2) : unknown(cli, word, argv[1]);
}

static int help(const struct cli *cli, const char *word)
{
	const struct command *command = word ? command_find(NULL, word) : NULL;

	if (command) {
		help_command(cli->program, command, stdout);
	} else if (word && command_is_group(word)) {
		help_group(cli->program, word, stdout);
	} else {
		help_all(cli->program, stdout);
		printf("\nThis node's data plane:\n%s", strchr(local_view_usage, '\n') + 1);
	}
	return 0;
}

/* The option's value, or for one without a value anything but NULL. NULL: it is not given. */
static const char *find_option(char **argv, const char *name)
{
	while (*++argv)
		if (!strncmp(*argv, name, strlen(name)))
			return strchr(*argv, '=') ? strchr(*argv, '=') + 1 : argv[1] ?: "";
	return NULL;
}

/* Both modes have `drain` and its like. Without any daemon, the help is the cluster's, which has more. */
static bool means_cluster(const struct cli *cli, char **argv)
{
	return !find_option(argv, "--run-dir") && !find_option(argv, "--pin-dir") && !find_option(argv, "--local") &&
	       !control_is_listening(DP_RUN_DIR) &&
	       (find_option(argv, "--help") || !endpoint_is_standard(cli->endpoint) ||
		!access(strstr(ENDPOINT_STANDARD, DP_RUN_DIR), F_OK));
}

/* `backends` and `services`: this node's tables, and then what only the cluster knows. */
static int list_both(const struct cli *cli, const struct local_view_program *program, int argc, char **argv)
{
	const bool asks = means_cluster(cli, argv) && !find_option(argv, "--json") && !find_option(argv, "--help");
	const char *service = find_option(argv, "--service");
	const bool lists_services = !strcmp(argv[1], "services");
	const int status = local_view_run(program, argc, argv);

	if (asks && !status)
		(lists_services ? balancer_print_scaling : balancer_print_cluster)(cli->endpoint, service);
	return status;
}

int main(int argc, char **argv)
{
	static const struct local_view_program program = {"fairlead", local_view_usage, task_view_run};
	const char *slash = strrchr(argv[0], '/');
	static struct endpoint endpoint;
	struct cli cli = {.endpoint = &endpoint, .terminal = isatty(STDOUT_FILENO)};
	struct error error;
	const int next = endpoint_parse(argc, argv, &endpoint, &error);

	cli.program = strcmp(slash ? slash + 1 : argv[0], "docker") ? "fairlead" : "docker";
	signal(SIGPIPE, SIG_IGN);
	if (next < 0) {
		fprintf(stderr, "%s\n\nRun '%s --help' for more information\n", error.message, cli.program);
		return 125;
	}
	if (next == argc || !strcmp(argv[next], "--help") || !strcmp(argv[next], "help"))
		return help(&cli, next + 1 < argc ? argv[next + 1] : NULL);
	if (balancer_is_command(argc, argv) && (!command_find(NULL, argv[next]) || !means_cluster(&cli, argv)))
		return balancer_main(program.name, argc, argv);
	if (next == 1 && !strcmp(argv[next], "server") && control_is_listening(DP_RUN_DIR))
		return cli_fail(
		    &cli,
		    "static mode has its servers in its file; edit that and run `fairlead reload`. `fairlead backends` lists them");
	if (!strcmp(argv[next], "backends") || !strcmp(argv[next], "services"))
		return list_both(&cli, &program, argc, argv);
	if (argv[next][0] == '-' || local_view_is_command(argv[next]))
		return local_view_run(&program, argc, argv);
	return dispatch(&cli, argc - next, argv + next);
}
