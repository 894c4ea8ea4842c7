/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_HELP_H
#define FL_AGENT_CLI_HELP_H
/* The groups of commands, Docker's commands in them, and the help that lists all. */
#include <stdio.h>

#include "agent/cli/cli.h"
#include "agent/command/table.h"

struct group {
	const char *name, *about;
	const struct command *commands; /* NULL: they are in the balancer's table */
};

/* NULL: no command has this first word. */
const struct group *group_find(const char *word);
/* One of Docker's, or NULL. group: the first word; NULL: the command has one word. */
const struct command *command_find(const char *group, const char *word);

void help_all(const char *program, const struct command_table *table, FILE *out);
#endif
