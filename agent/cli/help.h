/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_HELP_H
#define FL_AGENT_CLI_HELP_H
/* What commands there are, and how they are used. */
#include <stdio.h>

#include "agent/cli/cli.h"

/* "service ls", or NULL; words as they are typed: "list" is "ls", "remove" is "rm". group: the
 * first word; NULL: the command has one word. */
const struct command *command_find(const char *group, const char *word);
/* Whether commands have this first word. */
bool command_is_group(const char *word);

void help_command(const char *program, const struct command *command, FILE *out);
void help_group(const char *program, const char *group, FILE *out);
/* All groups and the commands of one word. */
void help_all(const char *program, FILE *out);
#endif
