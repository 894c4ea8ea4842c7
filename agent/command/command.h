/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_COMMAND_COMMAND_H
#define FL_AGENT_COMMAND_COMMAND_H
/*
 * A command's row, and what the command is told. One command runs, then the program ends; nothing here is for two threads.
 *
 * Errors are printed where they are noticed, and leave as an exit status.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "agent/command/flags.h"

struct api;
struct endpoint;

struct cli {
	const char *program; /* "fairlead", "fairlead-balancer", or "docker" if it is called so */
	const struct command *command;
	json_t *flags; /* name: value, or list of values; what was not given is not there */
	char **args;   /* --service NAME has become the first */
	size_t arg_count;
	struct api *api;                 /* only for `run` */
	const struct endpoint *endpoint; /* NULL in fairlead-balancer */
	bool terminal;                   /* stdout is one */
	bool json;                       /* --json or --format json: stdout gets JSON and nothing else */
	const char *run_dir;             /* never NULL for a command of the balancer */
	const char *pin_dir;             /* NULL: the default */
	/* Tells a misspelt service from one that only other nodes have. NULL in fairlead-balancer. */
	bool (*cluster_has_service)(const struct cli *cli, const char *name);
};

/* The sections of the help. */
enum topic { TOPIC_CHANGE, TOPIC_SHOW, TOPIC_DIAGNOSE };

struct command {
	const char *name;      /* "service ls"; the end of a list: NULL */
	const char *arguments; /* "SERVICE [SERVICE...]" */
	const char *about;
	int (*run)(struct cli *cli); /* through a cluster's API; returns the exit status */
	const struct flag *flags;    /* NULL: none */
	unsigned char args_min, args_max;
	bool stops; /* what follows the first argument is no flag of ours */

	/* The rest is for the balancer's commands. */
	int (*on_node)(struct cli *cli); /* from this node's tables, or by its daemon in static mode */
	enum topic topic;
	const char *details; /* lines for its own help */
	const char *example; /* lines, each without the program's name */
	const char *also;    /* a second name */
	bool is_offline;     /* `run` needs no daemon */
	bool is_in_table;    /* set by the table (table.h) */
	/* Flags that scripts may give it, although it has no use for them. Each gets a warning. Its own flags come first. */
	const struct flag *unused;
	/* Says why the command cannot run, and returns the exit status. NULL: as cli_fail. */
	int (*fail)(const struct cli *cli, const char *message);
};

enum { ARGS_MANY = 255, EXIT_USAGE = 2 };

/* The value of a flag; "" and 0 where it was not given. Borrowed. */
const char *cli_text(const struct cli *cli, const char *flag);
/* The same with NULL for "not given". */
const char *cli_text_or_null(const struct cli *cli, const char *flag);
json_int_t cli_number(const struct cli *cli, const char *flag);
bool cli_true(const struct cli *cli, const char *flag);
bool cli_given(const struct cli *cli, const char *flag);
/* A list, never NULL; borrowed. */
const json_t *cli_list(const struct cli *cli, const char *flag);

/* For a command whose only argument is [SERVICE]; NULL: it is not given. */
const char *cli_service(const struct cli *cli);

/* Prints to stderr and returns 1, so that `return cli_fail(...)` reads well. */
__attribute__((format(printf, 2, 3))) int cli_fail(const struct cli *cli, const char *format, ...);
/* The same for wrong usage: it says where the help is, and returns EXIT_USAGE. */
__attribute__((format(printf, 2, 3))) int cli_misused(const struct cli *cli, const char *format, ...);
/* Warns of a flag, if it is given. where: ends the sentence "--FLAG has no effect". */
void cli_warn_unused(const struct cli *cli, const char *flag, const char *where);
/* The answer to --json. It takes the value over, and returns the exit status. */
int cli_print_json(json_t *value);
#endif
