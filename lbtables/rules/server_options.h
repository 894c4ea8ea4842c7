/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_SERVER_OPTIONS_H
#define FL_LBTABLES_RULES_SERVER_OPTIONS_H
/*
 * The keys that only a service of servers has (docs/servers.md), and the one table from which the mesh file's parser, the labels,
 * the library's `options` and the rules know them. Pure.
 *
 * To add an option: give it a flag LB_POOL_* or a field of struct director_options, a row, and a line in the mesh file's schema.
 */
#include "lbtables/director/director.h"
#include "lbtables/error.h"

enum { SERVER_OPTIONS_MAX = 24, SERVER_OPTION_WORDS_MAX = 4 };

/* A pool has LB_POOL_NO_REPLY for it. Those are both bits of udp_one_reply, from which the rules must tell it apart. */
enum { SERVER_OPTION_NO_REPLY = 1 << 16 };

enum server_option_kind {
	/* The table says all about these. */
	SERVER_OPTION_SWITCH, /* false or true */
	SERVER_OPTION_CHOICE,
	SERVER_OPTION_NUMBER,
	/* These have their own readers. The kind is their form in a label. */
	SERVER_OPTION_WORD,
	SERVER_OPTION_LIST,
	SERVER_OPTION_PAIRS,
	SERVER_OPTION_JSON,
};

struct server_option {
	const char *key;   /* in mesh.json, and in the library's `options` */
	const char *label; /* of a cluster's service */
	enum server_option_kind kind;
	uint32_t level; /* as in struct balancing_option; 0: BALANCING_SERVERS_LEVEL */

	/* A switch or a choice: the flags that each word sets. The words end with NULL. */
	const char *words[SERVER_OPTION_WORDS_MAX + 1];
	uint32_t flags[SERVER_OPTION_WORDS_MAX];

	/* A number: where its uint32_t lies in struct director_options. That has 1 for the least, and 0 for none. */
	size_t offset;
	uint32_t min, max;
	const char *noun; /* "a port" */
	bool has_field;   /* in struct fairlead_service; else the library reports it in `options` */

	/* What the service needs for the option to have an effect. */
	uint8_t protocol; /* of a published port; 0: any */
	bool needs_forward;
	uint8_t forward; /* enum lb_forward, of a server */
};

extern const struct server_option server_options[]; /* the last has no key */
#define SERVER_OPTIONS_FOR_EACH(option) for (const struct server_option *(option) = server_options; (option)->key; (option)++)

static inline bool server_option_is_simple(const struct server_option *option)
{
	return option->kind <= SERVER_OPTION_NUMBER;
}

/* The rest is for simple ones. value: the number, or the index of the word. */
void server_option_set(const struct server_option *option, uint32_t value, struct director_options *to);
/* False: it has its default. */
bool server_option_is_set(const struct server_option *option, const struct director_options *from);
/* -EINVAL leaves *to unchanged. The message lists the right values; the caller adds the key. */
int server_option_parse(const struct server_option *option, const char *text, struct director_options *to, struct error *error);
/* Appends "key=number" to a line of options, if struct fairlead_service has no other place for the value. */
void server_option_append(const struct server_option *option, const struct director_options *from, char *line, size_t size);
/* All flags that an option can set. */
uint32_t server_options_flags(void);
#endif
