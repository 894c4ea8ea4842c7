// SPDX-License-Identifier: BSD-2-Clause
#include "agent/command/line.h"

#include <errno.h>
#include <string.h>

#include "agent/command/help.h"
#include "control/base/json_auto.h"
#include "dataplane/version.h"

#define RUN_DIR_STANDARD "/run/fairlead"

/* verb: Docker says "Run" or "See". */
static void print_usage(const struct cli *cli, const char *verb)
{
	fputs("\n\n", stderr);
	help_usage(cli->program, cli->command, stderr);
	fprintf(stderr, "\n%s '%s %s --help' for more information\n", verb, cli->program, cli->command->name);
}

static int refuse_flag(const struct cli *cli, const char *why)
{
	fputs(why, stderr);
	print_usage(cli, "Run");
	return LINE_BAD_FLAG;
}

static const char *plural(int count)
{
	return count == 1 ? "" : "s";
}

/* Docker's words for a wrong number of arguments. */
static int check_count(const struct cli *cli, int least)
{
	const int most = cli->command->args_max, count = (int)cli->arg_count;

	if (count >= least && (most == ARGS_MANY || count <= most))
		return LINE_IS_GOOD;
	fprintf(stderr, "%s: '%s %s' ", cli->program, cli->program, cli->command->name);
	if (!most)
		fputs("accepts no arguments", stderr);
	else if (least == most)
		fprintf(stderr, "requires %d argument%s", least, plural(least));
	else if (most == ARGS_MANY)
		fprintf(stderr, "requires at least %d argument%s", least, plural(least));
	else if (!least)
		fprintf(stderr, "requires at most %d argument%s", most, plural(most));
	else
		fprintf(stderr, "requires at least %d and at most %d arguments", least, most);
	if (cli_given(cli, "service"))
		fputs(", and --service is one", stderr);
	print_usage(cli, most == ARGS_MANY ? "See" : "Run");
	return LINE_BAD_ARGUMENTS;
}

/* --json is short for --format json. */
static int read_json(struct cli *cli)
{
	const char *format = cli_text(cli, "format");

	if (cli_true(cli, "json")) {
		if (*format && strcmp(format, "json") != 0)
			return refuse_flag(cli, "--json and --format ask for different formats; give one of them");
		if (cli_true(cli, "quiet") || cli_true(cli, "pretty"))
			return refuse_flag(cli, "--quiet and --pretty print no JSON; leave them out, or --json");
		json_object_set_new(cli->flags, "format", json_string("json"));
	}
	cli->json = !strcmp(cli_text(cli, "format"), "json");
	return LINE_IS_GOOD;
}

static void drop_unused_flags(struct cli *cli)
{
	char where[64];

	snprintf(where, sizeof(where), "on `%s`", cli->command->name);
	for (const struct flag *flag = flag_first(cli->command->flags); flag; flag = flag_next(flag)) {
		if (!flag->is_unused)
			continue;
		cli_warn_unused(cli, flag->name, where);
		json_object_del(cli->flags, flag->name);
	}
}

static int read_flags(struct cli *cli, enum flags_style style, int argc, char **argv)
{
	struct error error = {0};
	const int count = flags_parse(cli->command->flags, style, argc, argv, cli->flags, &error);

	drop_unused_flags(cli);
	cli->run_dir = cli_text_or_null(cli, "run-dir") ?: RUN_DIR_STANDARD;
	cli->pin_dir = cli_text_or_null(cli, "pin-dir");
	if (count < 0)
		return refuse_flag(cli, error.message);
	cli->args = argv;
	cli->arg_count = (size_t)count;
	if (!cli_true(cli, "help"))
		return read_json(cli);
	help_command(cli->program, cli->command, stdout);
	return 0;
}

int line_read_docker(struct cli *cli, int argc, char **argv)
{
	const int read = read_flags(cli, cli->command->stops ? FLAGS_FIRST : FLAGS_ANYWHERE, argc, argv);

	return read == LINE_IS_GOOD ? check_count(cli, cli->command->args_min) : read;
}

static int print_version(const char *program)
{
	return printf("%s %s\n", program, build_version) < 0;
}

/* The option's own word has left room in argv. */
static void make_service_first(struct cli *cli)
{
	memmove((void *)(cli->args + 1), (void *)cli->args, cli->arg_count * sizeof(*cli->args));
	cli->args[0] = (char *)cli_text(cli, "service");
	cli->arg_count++;
}

int line_read(struct cli *cli, int argc, char **argv)
{
	const int read = read_flags(cli, FLAGS_BALANCER, argc, argv);
	int least = cli->command->args_min;

	if (read != LINE_IS_GOOD)
		return read;
	if (cli_true(cli, "version"))
		return print_version(cli->program);
	if (cli_given(cli, "format") && !cli->json && strcmp(cli_text(cli, "format"), "table") != 0)
		return refuse_flag(cli, "--format takes json or table; only Docker's commands take a template");
	if (cli_given(cli, "service")) {
		make_service_first(cli);
		least += cli->command->arguments[0] == '[';
	}
	return check_count(cli, least);
}

int line_run_on_node(struct cli *cli, int read)
{
	if (read != LINE_IS_GOOD)
		return read ? EXIT_USAGE : 0;
	for (const struct flag *flag = flag_first(cli->command->flags); flag; flag = flag_next(flag))
		if (flag->needs_cluster && cli_given(cli, flag->name))
			return cli_misused(cli, "--%s needs a cluster; leave it out in static mode and with --local", flag->name);
	return cli->command->on_node(cli);
}

int line_without_command(const char *program, const struct command_table *table, int argc, char **argv)
{
	const struct cli cli = {.program = program};
	const int first = command_table_first_word(table, argc, argv);

	for (int i = 0; i < first; i++)
		if (!strcmp(argv[i], "--version"))
			return print_version(program);
	if (first && !command_table_flag(table, argv[0]))
		return cli_misused(&cli, "unknown flag: %s", argv[0]);
	if (first == argc)
		return cli_misused(&cli, "a command is missing after %s", argc ? argv[argc - 1] : program);
	if (first)
		return cli_misused(&cli, "%s is no command of the balancer, so %s cannot stand before it", argv[first], argv[0]);
	return cli_misused(&cli, "unknown command: %s", argv[0]);
}

int line_main(const char *program, const struct command_table *table, int argc, char **argv)
{
	AUTO_JSON json_t *flags = json_object();
	struct cli cli = {.program = program, .flags = flags, .command = command_table_take(table, &argc, argv)};

	if (!cli.command)
		return line_without_command(program, table, argc, argv);
	return line_run_on_node(&cli, line_read(&cli, argc, argv));
}
