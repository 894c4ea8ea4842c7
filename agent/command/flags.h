/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_COMMAND_FLAGS_H
#define FL_AGENT_COMMAND_FLAGS_H
/*
 * Flags as docker has them (Go's pflag): --name value, --name=value, -n value, -nvalue, -qf x,
 * "--". What a flag may say is checked while it is read, by its kind. Pure.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "lbtables/error.h"

struct flag_kind {
	const char *type; /* as the help names it; NULL: it needs no value */
	/* A new value, or NULL with what is wrong with the text. */
	json_t *(*parse)(const char *text, struct error *error);
	bool many; /* it may come several times: its value is a list */
};

struct flag {
	const char *name; /* the end of a list: NULL */
	char letter;      /* 0: none */
	const struct flag_kind *kind;
	const char *about; /* NULL: the help leaves it out */
	/* What it changes in a request, where a command has a table of that (agent/cli/service/flags.h). */
	void (*put)(json_t *request, const char *place, const json_t *value);
	const char *place;
	const struct flag *more; /* in the end of a list: it goes on there */
	/* A check beyond its kind's; may be NULL. */
	int (*check)(const char *place, const char *text, struct error *error);
	bool needs_cluster, is_unused; /* set by the table (table.h) */
};

/* From one flag of a list to the next; NULL after the last, and for NULL. */
const struct flag *flag_first(const struct flag *list);
const struct flag *flag_next(const struct flag *flag);

extern const struct flag_kind flag_bool, flag_string, flag_int, flag_uint, flag_float, flag_duration, flag_duration_positive,
    flag_bytes, flag_cpus, flag_list, flag_strings, flag_map, flag_label, flag_env, flag_filter, flag_ip, flag_domain, flag_host,
    flag_words, flag_path;

/* The pieces that other kinds are made of. */
json_t *flag_parse_bool(const char *text, struct error *error);
json_t *flag_parse_string(const char *text, struct error *error);
json_t *flag_parse_int(const char *text, struct error *error);
json_t *flag_parse_bytes(const char *text, struct error *error);

enum flags_style {
	FLAGS_ANYWHERE,
	FLAGS_FIRST, /* the first argument ends the flags */
	/* Anywhere. As with getopt, the beginning of a name will do if only one flag has it. A second value, which in the
	 * other styles replaces the first, is refused. */
	FLAGS_BALANCER,
};

/* Moves what are no flags to the front of argv and returns how many there are; sets the values of
 * flags (an object) by their names. Negative: wrong usage, *error says what. */
int flags_parse(const struct flag *flags, enum flags_style style, int argc, char **argv, json_t *values, struct error *error);
/* The flag that a word such as --name, --na=value or -n names; NULL: none of these. */
const struct flag *flags_find(const struct flag *flags, const char *word);
#endif
