/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_RESOLVE_H
#define FL_AGENT_CLI_RESOLVE_H
/* Names for IDs, asked once each. */
#include "agent/cli/cli.h"

struct resolver {
	struct cli *cli;
	json_t *names; /* owned */
	bool off;      /* --no-resolve: the ID is the name */
};

void resolver_open(struct resolver *resolver, struct cli *cli, bool off);
void resolver_close(struct resolver *resolver);

/* Borrowed from the resolver. What is gone is called by its ID. */
const char *resolve_node(struct resolver *resolver, const char *id);
const char *resolve_service(struct resolver *resolver, const char *id);

/* GET /nodes/NAME, "self" being this one. 0 and a new node, or api_error says why not. */
int resolve_get_node(struct cli *cli, const char *name, json_t **node);

/* Numbers within names count by their value: web.2 before web.10. */
int natural_compare(const char *a, const char *b);
#endif
