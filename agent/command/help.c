// SPDX-License-Identifier: BSD-2-Clause
#include "agent/command/help.h"

#include <string.h>

void help_usage(const char *program, const struct command *command, FILE *out)
{
	fprintf(out, "Usage:  %s %s", program, command->name);
	if (command->flags)
		fputs(" [OPTIONS]", out);
	if (*command->arguments)
		fprintf(out, " %s", command->arguments);
	fputc('\n', out);
}

static int flag_width(const struct flag *flag)
{
	return (int)(strlen(flag->name) + (flag->kind->type ? strlen(flag->kind->type) + 1 : 0));
}

static void print_flag(const struct flag *flag, int width, FILE *out)
{
	const int gap = width - flag_width(flag) + (flag->kind->type ? 3 : 2);

	if (flag->letter)
		fprintf(out, "  -%c, ", flag->letter);
	else
		fputs("      ", out);
	fprintf(out, "--%s %s%*s%s%s\n", flag->name, flag->kind->type ?: "", gap, "", flag->about,
		flag->needs_cluster ? " (in a cluster)" : "");
}

static void print_flags(const struct flag *flags, FILE *out)
{
	int width = 0;

	fputs("\nOptions:\n", out);
	for (const struct flag *flag = flag_first(flags); flag; flag = flag_next(flag))
		if (flag_width(flag) > width)
			width = flag_width(flag);
	for (const struct flag *flag = flag_first(flags); flag; flag = flag_next(flag))
		if (flag->about)
			print_flag(flag, width, out);
}

static void print_examples(const char *program, const char *lines, FILE *out)
{
	fputs("\nExamples:\n", out);
	while (*lines) {
		const size_t length = strcspn(lines, "\n");

		fprintf(out, "  $ %s %.*s\n", program, (int)length, lines);
		lines += length;
		lines += strspn(lines, "\n");
	}
}

void help_command(const char *program, const struct command *command, FILE *out)
{
	help_usage(program, command, out);
	fprintf(out, "\n%s\n", command->about);
	if (command->details)
		fprintf(out, "\n%s\n", command->details);
	if (command->also)
		fprintf(out, "\nAlias:  %s %s\n", program, command->also);
	if (command->flags)
		print_flags(command->flags, out);
	if (command->example)
		print_examples(program, command->example, out);
}

void help_group(const char *program, const char *group, const char *about, const struct command *list, FILE *out)
{
	fprintf(out, "Usage:  %s %s COMMAND\n\n%s\n\nCommands:\n", program, group, about);
	for (const struct command *command = list; command->name; command++) {
		const char *name = command_is_in_group(command->name, group) ? command->name : command->also;

		if (command_is_in_group(name, group))
			fprintf(out, "  %-12s%s\n", name + strlen(group) + 1, command->about);
	}
	fprintf(out, "\nRun '%s %s COMMAND --help' for more information on a command.\n", program, group);
}

void help_table(const struct command_table *table, FILE *out)
{
	static const struct {
		enum topic topic;
		const char *title;
	} sections[] = {
	    {TOPIC_SHOW, "Look at the balancer"},
	    {TOPIC_CHANGE, "Change it"},
	    {TOPIC_DIAGNOSE, "Find a fault"},
	};

	for (size_t i = 0; i < sizeof(sections) / sizeof(sections[0]); i++) {
		fprintf(out, "%s:\n", sections[i].title);
		for (const struct command *row = table->rows; row->name; row++)
			if (row->topic == sections[i].topic)
				fprintf(out, "  %-17s  %s\n", row->name, row->about);
		fputc('\n', out);
	}
}
