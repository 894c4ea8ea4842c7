// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/help.h"

#include <string.h>

#include "agent/cli/balancer.h"
#include "agent/cli/endpoint.h"

static const struct {
	const char *name, *about;
	const struct command *commands;
} groups[] = {
    {"swarm", "Manage Swarm", swarm_commands},
    {"node", "Manage Swarm nodes", node_commands},
    {"service", "Manage Swarm services", service_commands},
    {"network", "Manage networks", network_commands},
    {"secret", "Manage Swarm secrets", secret_commands},
    {"config", "Manage Swarm configs", secret_commands},
    {"container", "Manage containers", container_commands},
    {"image", "Manage images", image_commands},
    {"volume", "Manage volumes", volume_commands},
    {"system", "Manage the daemon", system_commands},
    {"", NULL, apply_commands}, /* these lists have no group */
    {"", NULL, history_commands},
    {"server", "Manage a cluster's ordinary servers", balancer_commands},
    {"import", "Convert the configuration of IPVS or keepalived", import_commands},
};

enum { GROUPS = sizeof(groups) / sizeof(groups[0]) };

static bool is_named(const struct command *command, const char *group, const char *word)
{
	const size_t length = group ? strlen(group) : 0;

	if (!group)
		return !strcmp(command->name, word);
	return !strncmp(command->name, group, length) && command->name[length] == ' ' &&
	       !strcmp(command->name + length + 1, word);
}

const struct command *command_find(const char *group, const char *word)
{
	if (group && !strcmp(word, "list"))
		word = "ls";
	if (group && !strcmp(word, "remove"))
		word = "rm";
	for (size_t i = 0; i < GROUPS; i++)
		for (const struct command *command = groups[i].commands; command->name; command++)
			if (is_named(command, group, word))
				return command;
	return NULL;
}

bool command_is_group(const char *word)
{
	for (size_t i = 0; i < GROUPS; i++)
		if (groups[i].about && !strcmp(groups[i].name, word))
			return true;
	return false;
}

static int flag_width(const struct flag *flag)
{
	return (int)(strlen(flag->name) + (flag->kind->type ? strlen(flag->kind->type) + 1 : 0));
}

void help_command(const char *program, const struct command *command, FILE *out)
{
	int width = 0;

	fprintf(out, "Usage:  %s %s%s%s%s\n\n%s\n", program, command->name,
		command->flags ? " [OPTIONS]" : "", *command->arguments ? " " : "",
		command->arguments, command->about);
	if (command->flags)
		fputs("\nOptions:\n", out);
	for (const struct flag *flag = flag_first(command->flags); flag; flag = flag_next(flag))
		width = flag_width(flag) > width ? flag_width(flag) : width;
	for (const struct flag *flag = flag_first(command->flags); flag; flag = flag_next(flag)) {
		if (flag->letter)
			fprintf(out, "  -%c, ", flag->letter);
		else
			fputs("      ", out);
		fprintf(out, "--%s %s%*s%s\n", flag->name, flag->kind->type ?: "",
			width - flag_width(flag) + (flag->kind->type ? 3 : 2), "", flag->about);
	}
}

void help_group(const char *program, const char *group, FILE *out)
{
	const size_t length = strlen(group);
	const struct command *command = NULL;

	for (size_t i = 0; i < GROUPS; i++)
		if (!strcmp(groups[i].name, group)) {
			fprintf(out, "Usage:  %s %s COMMAND\n\n%s\n\nCommands:\n", program, group,
				groups[i].about);
			command = groups[i].commands;
		}
	for (; command && command->name; command++)
		if (!strncmp(command->name, group, length) && command->name[length] == ' ')
			fprintf(out, "  %-12s%s\n", command->name + length + 1, command->about);
	fprintf(out, "\nRun '%s %s COMMAND --help' for more information on a command.\n", program,
		group);
}

static bool is_of_balancer(const struct command *list)
{
	return list == apply_commands || list == history_commands || list == balancer_commands || list == import_commands;
}

static void list_commands(bool of_balancer, FILE *out)
{
	for (int singles = 0; singles <= 1; singles++) {
		for (size_t i = 0; i < GROUPS; i++) {
			if (of_balancer != is_of_balancer(groups[i].commands))
				continue;
			if (!singles && groups[i].about)
				fprintf(out, "  %-12s%s\n", groups[i].name, groups[i].about);
			for (const struct command *command = groups[i].commands; singles && command->name; command++)
				if (!strchr(command->name, ' '))
					fprintf(out, "  %-12s%s\n", command->name, command->about);
		}
		if (singles || !of_balancer)
			fputc('\n', out);
	}
}

void help_all(const char *program, FILE *out)
{
	fprintf(out, "Usage:  %s [OPTIONS] COMMAND\n\nCluster commands, as in docker:\n", program);
	list_commands(false, out);
	fputs(endpoint_usage, out);
	fputs("\nMesh files and servers:\n", out);
	list_commands(true, out);
	fprintf(out, "Run '%s COMMAND --help' for more information on a command.\n", program);
}
