/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_COMMAND_HELP_H
#define FL_AGENT_COMMAND_HELP_H
/* The help, from the commands' rows. The shells' completion and the tests read it, so its layout is an interface. */
#include <stdio.h>

#include "agent/command/table.h"

/* The line "Usage: ...". */
void help_usage(const char *program, const struct command *command, FILE *out);
void help_command(const char *program, const struct command *command, FILE *out);
/* Those of the list whose name, or second name, begins with this word. */
void help_group(const char *program, const char *group, const char *about, const struct command *list, FILE *out);
/* A line for each command, by topic. */
void help_table(const struct command_table *table, FILE *out);
#endif
