/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_LOCAL_VIEW_H
#define FL_AGENT_SHOW_LOCAL_VIEW_H
/* The commands that show this node's data plane. They need no daemon. Functions return an exit status. */
#include <stdint.h>

#include "agent/command/command.h"

enum { LOCAL_VIEW_NAME_SIZE = 256 }; /* of DNS, with its end */

extern const struct command local_view_commands[];
extern const struct flag local_view_limit_flags[];
/* Those that earlier releases took with each of these commands. For a row's `unused`. */
extern const struct flag local_view_old_flags[];

/* For the rows that extend these commands. */
int local_view_services(struct cli *cli);
/* directors: as in struct show. */
int local_view_backends(struct cli *cli, const json_t *directors);
int local_view_trace(struct cli *cli);

struct show;
/* Opens the tables and calls run. service: NULL for all. */
int local_view_open(const struct cli *cli, const char *service, int (*run)(const struct show *show));
/* HOST:PORT; text may be NULL. */
bool local_view_split_port(const char *text, char host[LOCAL_VIEW_NAME_SIZE], uint16_t *port_be);
#endif
