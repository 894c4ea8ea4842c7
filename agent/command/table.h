/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_COMMAND_TABLE_H
#define FL_AGENT_COMMAND_TABLE_H
/*
 * The table of a program's commands for the balancer. It is joined from the lists of the files that implement them.
 *
 * A row with the name of an earlier one extends it: its functions replace that one's, and its flags are added. So
 * `fairlead` gives the cluster's `run` to the rows that it shares with `fairlead-balancer`. Flags that only such a row
 * with `run` has are refused on a node.
 *
 * Each row also gets the common flags: --json, --format, --pin-dir and --run-dir; --local if it has `on_node`; and
 * --service if its first argument is a service. --pin-dir is unused without `on_node`, and --run-dir without a daemon.
 */
#include "agent/command/command.h"

enum { TABLE_ROWS_MAX = 48, TABLE_FLAGS_MAX = 24 };

struct command_table {
	struct command rows[TABLE_ROWS_MAX + 1]; /* a list */
	struct flag flags[TABLE_ROWS_MAX][TABLE_FLAGS_MAX + 1];
};

/* lists and more end with NULL; more may be NULL. The table starts as zeros. */
void command_table_make(struct command_table *table, const struct command *const *lists, const struct command *const *more);

/*
 * The command that the words name, which options may precede. Its name is taken out of argv. NULL: they name none, and
 * argv is unchanged.
 */
const struct command *command_table_take(const struct command_table *table, int *argc, char **argv);
/* The flag of any command that the word names; NULL: none has it. */
const struct flag *command_table_flag(const struct command_table *table, const char *word);
/* 2 if the option takes the next word as its value, else 1. */
int command_table_option_words(const struct command_table *table, const char *word);
/* The index of the first word that is neither an option of any command nor its value; argc if there is none. */
int command_table_first_word(const struct command_table *table, int argc, char **argv);

/* Whether name is "GROUP WORD", or with group NULL "WORD". After a group, "list" is "ls" and "remove" is "rm". */
bool command_is_named(const char *name, const char *group, const char *word);
bool command_is_in_group(const char *name, const char *group);
#endif
