/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_CLI_H
#define FL_AGENT_CLI_CLI_H
/*
 * The commands that speak docker's grammar: what they are told and what they may use. One command
 * runs, then the program ends; nothing here is for two threads.
 *
 * Errors are printed where they are noticed, in docker's words, and leave as exit code 1.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "agent/cli/flags.h"

struct api;
struct endpoint;

struct cli {
	const char *program; /* "fairlead", or "docker" if it is called so */
	const struct command *command;
	json_t *flags; /* name: value, or list of values; what was not given is not there */
	char **args;
	size_t arg_count;
	struct api *api;
	const struct endpoint *endpoint;
	bool terminal; /* stdout is one */
};

struct command {
	const char *name;      /* "service ls"; the end of a list: NULL */
	const char *arguments; /* "SERVICE [SERVICE...]" */
	const char *about;
	int (*run)(struct cli *cli); /* the exit code */
	const struct flag *flags;    /* NULL: none */
	unsigned char args_min, args_max;
	bool stops; /* what follows the first argument is no flag of ours */
};

enum { ARGS_MANY = 255 };

/* The commands of each file. */
extern const struct command swarm_commands[], node_commands[], service_commands[],
    network_commands[], secret_commands[], container_commands[], image_commands[],
    volume_commands[], system_commands[], import_commands[];
extern const struct command apply_commands[], history_commands[];

/* The value of a flag; "" and 0 where it was not given. Borrowed. */
const char *cli_text(const struct cli *cli, const char *flag);
json_int_t cli_number(const struct cli *cli, const char *flag);
bool cli_true(const struct cli *cli, const char *flag);
bool cli_given(const struct cli *cli, const char *flag);
/* A list, never NULL; borrowed. */
const json_t *cli_list(const struct cli *cli, const char *flag);

/* --filter as the API wants it, {"name": {"value": true}}, or NULL if there is none. New. */
json_t *cli_filters(const struct cli *cli);
void cli_filter_add(json_t *filters, const char *name, const char *value);

/* Prints to stderr and returns 1, so that `return cli_fail(...)` reads well. */
__attribute__((format(printf, 2, 3))) int cli_fail(const struct cli *cli, const char *format, ...);
/* The same with what the last request ended with. */
int cli_fail_api(const struct cli *cli);

/* Prints the answer to a change under /fairlead/, and takes it over. err: of the request. Returns the exit code. */
int cli_report_change(const struct cli *cli, int err, json_t *reply);

/* Runs one(cli, argument) for each argument; 1 if any of them failed. */
int cli_each(struct cli *cli, int (*one)(struct cli *cli, const char *argument));

#endif
