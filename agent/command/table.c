// SPDX-License-Identifier: BSD-2-Clause
#include "agent/command/table.h"

#include <assert.h>
#include <string.h>

static const struct flag service_flag[] = {{"service", 0, &flag_string, "The same as the argument SERVICE"}, {0}};
static const struct flag local_flag[] = {{"local", 0, &flag_bool, "This node alone, whatever FAIRLEAD_HOST says"}, {0}};
static const struct flag pin_flag[] = {{"pin-dir", 0, &flag_path, "The daemon's pinned BPF objects (default /sys/fs/bpf/fairlead)"},
				       {0}};
static const struct flag run_flag[] = {{"run-dir", 0, &flag_path, "The daemon's runtime directory (default /run/fairlead)"}, {0}};
static const struct flag common_flags[] = {
    {"json", 0, &flag_bool, "Print JSON"},
    {"format", 0, &flag_string, "json, or table (the default)"},
    {"version", 0, &flag_bool, NULL},
    {0},
};

enum use { USED, USED_IN_CLUSTER, UNUSED };

static void add_flags(struct flag *own, const struct flag *more, enum use use)
{
	for (const struct flag *flag = flag_first(more); flag; flag = flag_next(flag)) {
		struct flag *place = own;

		while (place->name && strcmp(place->name, flag->name) != 0)
			place++;
		if (place->name)
			continue;
		assert(place < own + TABLE_FLAGS_MAX);
		*place = *flag;
		place->needs_cluster = use == USED_IN_CLUSTER;
		place->is_unused = use == UNUSED;
		if (place->is_unused)
			place->about = NULL;
	}
}

static bool begins_with_service(const char *arguments)
{
	return !strncmp(arguments, "SERVICE", strlen("SERVICE")) || !strncmp(arguments, "[SERVICE]", strlen("[SERVICE]"));
}

static void add_row(struct command_table *table, const struct command *given)
{
	struct command *row = table->rows;
	struct flag *flags;

	while (row->name && strcmp(row->name, given->name) != 0)
		row++;
	assert(row < table->rows + TABLE_ROWS_MAX);
	flags = table->flags[row - table->rows];
	if (!row->name)
		*row = *given;
	row->flags = flags;
	row->is_in_table = true;
	row->run = given->run ?: row->run;
	row->on_node = given->on_node ?: row->on_node;
	add_flags(flags, given->flags, row->on_node && !given->on_node ? USED_IN_CLUSTER : USED);
}

static void add_common_flags(const struct command *row, struct flag *flags)
{
	if (begins_with_service(row->arguments))
		add_flags(flags, service_flag, USED);
	if (row->on_node)
		add_flags(flags, local_flag, USED);
	add_flags(flags, row->unused, UNUSED);
	add_flags(flags, common_flags, USED);
	add_flags(flags, pin_flag, row->on_node ? USED : UNUSED);
	add_flags(flags, run_flag, row->is_offline ? UNUSED : USED);
}

void command_table_make(struct command_table *table, const struct command *const *lists, const struct command *const *more)
{
	const struct command *const *both[] = {lists, more};

	for (size_t i = 0; i < 2; i++)
		for (const struct command *const *list = both[i]; list && *list; list++)
			for (const struct command *given = *list; given->name; given++)
				add_row(table, given);
	for (size_t i = 0; table->rows[i].name; i++)
		add_common_flags(&table->rows[i], table->flags[i]);
}

bool command_is_in_group(const char *name, const char *group)
{
	return name && !strncmp(name, group, strlen(group)) && name[strlen(group)] == ' ';
}

bool command_is_named(const char *name, const char *group, const char *word)
{
	if (!group)
		return name && !strcmp(name, word);
	if (!strcmp(word, "list"))
		word = "ls";
	if (!strcmp(word, "remove"))
		word = "rm";
	return command_is_in_group(name, group) && !strcmp(name + strlen(group) + 1, word);
}

static const struct command *find(const struct command_table *table, const char *group, const char *word)
{
	for (const struct command *row = table->rows; row->name; row++)
		if (command_is_named(row->name, group, word) || command_is_named(row->also, group, word))
			return row;
	return NULL;
}

const struct flag *command_table_flag(const struct command_table *table, const char *word)
{
	for (const struct command *row = table->rows; row->name; row++)
		if (flags_find(row->flags, word))
			return flags_find(row->flags, word);
	return NULL;
}

int command_table_option_words(const struct command_table *table, const char *word)
{
	const struct flag *flag = command_table_flag(table, word);
	const bool has_value = word[1] == '-' ? strchr(word, '=') != NULL : strlen(word) > 2;

	return flag && flag->kind->type && !has_value ? 2 : 1;
}

int command_table_first_word(const struct command_table *table, int argc, char **argv)
{
	int at = 0;

	while (at < argc && argv[at][0] == '-')
		at += command_table_option_words(table, argv[at]);
	return at < argc ? at : argc;
}

static void remove_word(int *argc, char **argv, int at)
{
	(*argc)--;
	memmove((void *)(argv + at), (void *)(argv + at + 1), (size_t)(*argc - at) * sizeof(*argv));
}

const struct command *command_table_take(const struct command_table *table, int *argc, char **argv)
{
	const int first = command_table_first_word(table, *argc, argv);
	const struct command *command;
	int second;

	if (first == *argc)
		return NULL;
	second = first + 1 + command_table_first_word(table, *argc - first - 1, argv + first + 1);
	command = second < *argc ? find(table, argv[first], argv[second]) : NULL;
	if (command)
		remove_word(argc, argv, second);
	else
		command = find(table, NULL, argv[first]);
	if (command)
		remove_word(argc, argv, first);
	return command;
}
