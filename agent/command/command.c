// SPDX-License-Identifier: BSD-2-Clause
#include "agent/command/command.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "control/base/json_auto.h"

const char *cli_text(const struct cli *cli, const char *flag)
{
	return cli_text_or_null(cli, flag) ?: "";
}

const char *cli_text_or_null(const struct cli *cli, const char *flag)
{
	return json_text(cli->flags, flag);
}

json_int_t cli_number(const struct cli *cli, const char *flag)
{
	return json_integer_value(json_object_get(cli->flags, flag));
}

bool cli_true(const struct cli *cli, const char *flag)
{
	return json_is_true(json_object_get(cli->flags, flag));
}

bool cli_given(const struct cli *cli, const char *flag)
{
	return json_object_get(cli->flags, flag);
}

const json_t *cli_list(const struct cli *cli, const char *flag)
{
	if (!cli_given(cli, flag))
		json_object_set_new(cli->flags, flag, json_array());
	return json_object_get(cli->flags, flag);
}

const char *cli_service(const struct cli *cli)
{
	return cli->arg_count ? cli->args[0] : NULL;
}

int cli_fail(const struct cli *cli, const char *format, ...)
{
	va_list args;

	(void)cli;
	va_start(args, format);
	vfprintf(stderr, format, args);
	va_end(args);
	fputc('\n', stderr);
	return 1;
}

int cli_misused(const struct cli *cli, const char *format, ...)
{
	va_list args;

	fprintf(stderr, "%s: ", cli->program);
	va_start(args, format);
	vfprintf(stderr, format, args);
	va_end(args);
	if (cli->command)
		fprintf(stderr, "\nSee '%s %s --help'.\n", cli->program, cli->command->name);
	else
		fprintf(stderr, "\nSee '%s --help'.\n", cli->program);
	return EXIT_USAGE;
}

void cli_warn_unused(const struct cli *cli, const char *flag, const char *where)
{
	if (cli_given(cli, flag))
		fprintf(stderr, "warning: --%s has no effect %s; leave it out\n", flag, where);
}

int cli_print_json(json_t *value)
{
	const int failed = json_dumpf(value, stdout, JSON_INDENT(2));

	json_decref(value);
	if (!failed && putchar('\n') != EOF && !fflush(stdout))
		return 0;
	if (errno != EPIPE)
		fprintf(stderr, "cannot write the JSON: %s\n", strerror(errno));
	return 1;
}
