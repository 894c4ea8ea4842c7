// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead`: the balancer's commands, and docker's for the cluster. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/balancer/commands.h"
#include "agent/cli/balancer.h"
#include "agent/cli/endpoint.h"
#include "agent/cli/help.h"
#include "agent/cli/route.h"
#include "agent/command/help.h"
#include "agent/command/line.h"
#include "agent/show/task_view.h"
#include "control/base/json_auto.h"

/* What this program adds to balancer_lists. */
static const struct command *const cluster_lists[] = {
    task_view_commands, apply_commands,  history_commands,        balancer_commands,
    deny_commands,      import_commands, cluster_status_commands, NULL,
};

static struct command_table table;

static bool is_help(const char *word)
{
	return !strcmp(word, "--help") || !strcmp(word, "-h") || !strcmp(word, "help");
}

static bool has_format(const struct command *command)
{
	for (const struct flag *flag = flag_first(command->flags); flag; flag = flag_next(flag))
		if (!strcmp(flag->name, "format"))
			return true;
	return false;
}

static int run_docker(struct cli *cli, enum host_source source, const struct command *found, int argc, char **argv)
{
	static struct flag with_json[] = {{"json", 0, &flag_bool, "The same as --format json"}, {0}};
	static struct command command;

	command = *found;
	if (has_format(found)) {
		with_json[1].more = found->flags;
		command.flags = with_json;
	}
	cli->command = &command;
	return route_run(cli, source, line_read_docker(cli, argc, argv));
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

static int dispatch(struct cli *cli, enum host_source source, int argc, char **argv)
{
	const struct command *command;
	const struct group *group;

	cli->command = command_table_take(&table, &argc, argv);
	if (cli->command)
		return route_run(cli, source, line_read(cli, argc, argv));
	if (argv[0][0] == '-')
		return line_without_command(cli->program, &table, argc, argv);
	group = group_find(argv[0]);
	if (!group) {
		command = command_find(NULL, argv[0]);
		return command ? run_docker(cli, source, command, argc - 1, argv + 1) : unknown(cli, NULL, argv[0]);
	}
	if (argc == 1 || is_help(argv[1])) {
		help_group(cli->program, group->name, group->about, group->commands ?: table.rows, argc == 1 ? stderr : stdout);
		return 0;
	}
	command = command_find(group->name, argv[1]);
	return command ? run_docker(cli, source, command, argc - 2, argv + 2) : unknown(cli, group->name, argv[1]);
}

/* `help WORDS` is `WORDS --help`. */
static int help(struct cli *cli, int argc, char **argv)
{
	static char option[] = "--help";

	if (argc < 2 || argv[1][0] == '-' || is_help(argv[1])) {
		help_all(cli->program, &table, stdout);
		return 0;
	}
	argc = argc > 2 && group_find(argv[1]) ? 3 : 2;
	memmove((void *)argv, (void *)(argv + 1), (size_t)(argc - 1) * sizeof(*argv));
	argv[argc - 1] = option;
	return dispatch(cli, HOST_BY_DEFAULT, argc, argv);
}

static bool is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value && *value;
}

static enum host_source find_source(bool has_options)
{
	if (has_options)
		return HOST_BY_OPTION;
	if (is_set("FAIRLEAD_HOST"))
		return HOST_BY_FAIRLEAD_HOST;
	return is_set("DOCKER_HOST") ? HOST_BY_DOCKER_HOST : HOST_BY_DEFAULT;
}

static void move_forward(char **argv, int from, int to)
{
	char *word = argv[from];

	memmove((void *)(argv + to + 1), (void *)(argv + to), (size_t)(from - to) * sizeof(*argv));
	argv[to] = word;
}

/* Before the command's name, its own options may stand among -H and those for TLS. Returns as endpoint_parse. */
static int read_endpoint(int argc, char **argv, struct endpoint *endpoint, struct error *error)
{
	int at = 1, end = 1;

	while (at < argc && argv[at][0] == '-') {
		int words = endpoint_option_words(argv[at]);

		if (!words)
			at += command_table_option_words(&table, argv[at]);
		for (; words && at < argc; words--)
			move_forward(argv, at++, end++);
	}
	return endpoint_parse(end, argv, endpoint, error);
}

int main(int argc, char **argv)
{
	static struct endpoint endpoint;
	AUTO_JSON json_t *flags = json_object();
	const char *slash = strrchr(argv[0], '/');
	struct cli cli = {
	    .flags = flags, .endpoint = &endpoint, .terminal = isatty(STDOUT_FILENO), .cluster_has_service = balancer_has_service};
	struct error error;
	int next;

	cli.program = strcmp(slash ? slash + 1 : argv[0], "docker") ? "fairlead" : "docker";
	signal(SIGPIPE, SIG_IGN);
	command_table_make(&table, balancer_lists, cluster_lists);
	next = read_endpoint(argc, argv, &endpoint, &error);
	if (next < 0) {
		fprintf(stderr, "%s\n\nRun '%s --help' for more information\n", error.message, cli.program);
		return LINE_BAD_FLAG;
	}
	if (next == argc || is_help(argv[next]))
		return help(&cli, argc - next, argv + next);
	return dispatch(&cli, find_source(next > 1), argc - next, argv + next);
}
