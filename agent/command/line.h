/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_COMMAND_LINE_H
#define FL_AGENT_COMMAND_LINE_H
/* From the words that follow a command's name to its struct cli, or to a refusal. */
#include "agent/command/table.h"

/* Beside them, the functions return an exit status: 0 after the help, and for wrong usage one of Docker's. */
enum { LINE_IS_GOOD = -1, LINE_BAD_ARGUMENTS = 1, LINE_BAD_FLAG = 125 };

/* For one of Docker's commands. cli has the program, the command and an empty object of flags. argv is reordered. */
int line_read_docker(struct cli *cli, int argc, char **argv);
/* The same for a row of the table. */
int line_read(struct cli *cli, int argc, char **argv);

/* Calls `on_node` if line_read has returned LINE_IS_GOOD. Returns the exit status, which for wrong usage is EXIT_USAGE. */
int line_run_on_node(struct cli *cli, int read);

/* All of that for a program without the cluster. argv begins after the program's name. */
int line_main(const char *program, const struct command_table *table, int argc, char **argv);
/* For words that name no command: --version, or else a refusal. Returns the exit status. */
int line_without_command(const char *program, const struct command_table *table, int argc, char **argv);
#endif
