/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_FLAGS_H
#define FL_AGENT_CLI_FLAGS_H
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
	const char *about;
	/* What it changes in a request, where a command has a table of that (agent/cli/service/flags.h). */
	void (*put)(json_t *request, const char *place, const json_t *value);
	const char *place;
	const struct flag *more; /* in the end of a list: it goes on there */
	/* A check beyond its kind's; may be NULL. */
	int (*check)(const char *place, const char *text, struct error *error);
};

/* From one flag of a list to the next; NULL after the last, and for NULL. */
const struct flag *flag_first(const struct flag *list);
const struct flag *flag_next(const struct flag *flag);

extern const struct flag_kind flag_bool, flag_string, flag_int, flag_uint, flag_float,
    flag_duration, flag_duration_positive, flag_bytes, flag_cpus, flag_list, flag_strings, flag_map,
    flag_label, flag_env, flag_filter, flag_ip, flag_domain, flag_host, flag_words;

/* The pieces that other kinds are made of. */
json_t *flag_parse_bool(const char *text, struct error *error);
json_t *flag_parse_string(const char *text, struct error *error);
json_t *flag_parse_int(const char *text, struct error *error);
json_t *flag_parse_bytes(const char *text, struct error *error);

/* Moves what are no flags to the front of argv and returns how many there are; sets the values of
 * flags (an object) by their names. stops: the first argument ends the flags. Negative: wrong
 * usage, *error says what. */
int flags_parse(const struct flag *flags, bool stops, int argc, char **argv, json_t *values,
		struct error *error);
#endif
