/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_LISTING_H
#define FL_AGENT_CLI_LISTING_H
/*
 * What the "ls" commands print: rows (objects of texts) as a table, as IDs alone (-q), as JSON or
 * by a template (--format).
 */
#include <jansson.h>
#include <stdio.h>

#include "agent/cli/cli.h"

struct column {
	const char *field, *head; /* "DesiredState", "DESIRED STATE"; the end: NULL */
	bool hidden;              /* only where a template names it */
};

/* Takes the rows over. quiet: the field that -q shows. Returns the exit code. */
int listing_print(struct cli *cli, const struct column *columns, const char *quiet, json_t *rows);

/* By rows, as qsort has it. */
void listing_sort(json_t *rows, int (*compare)(const void *a, const void *b));

/* --filter, --format, -q; and with --no-trunc. */
extern const struct flag listing_flags[], listing_flags_long[];

/* "Labels:" and a line for each, for what --pretty prints; nothing if there are none. */
void listing_write_labels(const json_t *labels, FILE *out);

/* What "inspect" prints of one thing, by --format; NULL as the template is its JSON in one line. */
int listing_print_one(struct cli *cli, const char *format, const json_t *thing);
#endif
