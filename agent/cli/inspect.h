/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_INSPECT_H
#define FL_AGENT_CLI_INSPECT_H
/* What the "inspect" commands print: the server's JSON as it came, indented; or --format, --pretty.
 */
#include <stdio.h>

#include "agent/cli/cli.h"

struct inspect {
	/* 0 and the thing (new), whose text is the last answer; else api_error says why. */
	int (*get)(struct cli *cli, const char *name, json_t **thing);
	void (*pretty)(struct cli *cli, const json_t *thing,
		       FILE *out); /* NULL: there is no --pretty */
	const char *missing; /* "Error: no such service: %s", where docker has its own words */
};

/* --format; and with --pretty. */
extern const struct flag inspect_flags[], inspect_flags_pretty[];

/* For each argument; 1 if any is missing. */
int inspect_print(struct cli *cli, const struct inspect *inspect);

/* json.Indent with four blanks. The text is JSON. */
void inspect_indent(const char *text, size_t size, FILE *out);
#endif
