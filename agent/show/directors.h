/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_DIRECTORS_H
#define FL_AGENT_SHOW_DIRECTORS_H
/* `fairlead server ls`: servers as their directors see them. A row is one of GET /fairlead/servers (docs/openapi.json). */
#include "agent/show/show.h"

/* The row's "state" is what the operator wants. This is what the server is, in the words of `backends`. */
const char *directors_status(const json_t *row);
/* The reason, if all directors give the same; else NULL. */
const char *directors_common_reason(const json_t *row);
/* "2 of 3 nodes". */
enum { DIRECTORS_UP_SIZE = 48 };
void directors_up_on(const json_t *row, char text[DIRECTORS_UP_SIZE]);
/* "host2, host3: connection refused", or "" if no director has anything to add. To be freed; NULL: no memory. */
char *directors_dissent(const json_t *row);

/* Prints a table, or the rows with the key "status", after it has dropped those past --limit. Returns the exit status. */
int directors_print(const struct cli *cli, json_t *rows);
/* The same with this node as the only director. */
int show_as_director(const struct show *s);
#endif
