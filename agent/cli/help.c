// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/help.h"

#include <string.h>

#include "agent/cli/endpoint.h"
#include "agent/command/help.h"

static const struct group groups[] = {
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
    {"server", "Manage a service's servers", NULL},
    {"import", "Convert the configuration of IPVS or keepalived", NULL},
    {0},
};

const struct group *group_find(const char *word)
{
	for (const struct group *group = groups; group->name; group++)
		if (!strcmp(group->name, word))
			return group;
	return NULL;
}

const struct command *command_find(const char *group, const char *word)
{
	for (const struct group *each = groups; each->commands; each++)
		for (const struct command *command = each->commands; command->name; command++)
			if (command_is_named(command->name, group, word))
				return command;
	return NULL;
}

static void list_docker(FILE *out)
{
	fputs("Containers and the cluster, as in docker:\n", out);
	for (const struct group *group = groups; group->commands; group++)
		fprintf(out, "  %-17s  %s\n", group->name, group->about);
	fputc('\n', out);
	for (const struct group *group = groups; group->commands; group++)
		for (const struct command *command = group->commands; command->name; command++)
			if (!strchr(command->name, ' '))
				fprintf(out, "  %-17s  %s\n", command->name, command->about);
	fputc('\n', out);
}

/* One string, because a cross build takes the manual page from it (debian/manuals). */
static const char heading[] = "Usage: fairlead [OPTIONS] COMMAND\n"
			      "\n"
			      "Shows and changes a load balancer, or a cluster of them.\n"
			      "'fairlead COMMAND --help' has a command's options and an example.\n"
			      "\n";

void help_all(const char *program, const struct command_table *table, FILE *out)
{
	if (strcmp(program, "docker") != 0) {
		fputs(heading, out);
		help_table(table, out);
		list_docker(out);
	} else {
		fputs("Usage:  docker [OPTIONS] COMMAND\n\n", out);
		list_docker(out);
		help_table(table, out);
	}
	fputs("Options, before the command:\n", out);
	fputs(endpoint_usage, out);
	fputs("      --version            Print the version\n", out);
}
