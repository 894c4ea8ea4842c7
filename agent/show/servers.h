/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_SERVERS_H
#define FL_AGENT_SHOW_SERVERS_H
/* The servers' part of `fairlead services`, `backends` and `flows`. On a node without servers it prints nothing. */
#include "agent/show/show.h"

/* Of a frontend with servers: the ways of forwarding that they use, as "fullnat,local". */
enum { SERVERS_FORWARDS_SIZE = sizeof("fullnat,nat,local,dr,ipip,gue") };
void show_servers_forwards(const struct show *s, uint32_t pool, char text[SERVERS_FORWARDS_SIZE]);
/* Those of the mesh file. */
uint32_t show_servers_count(const struct show *s, uint32_t pool);
/* Whether the command's filter leaves any server, and whether it leaves nothing else. */
bool show_has_servers(const struct show *s);
bool show_has_servers_alone(const struct show *s);

/* These print a table with its head, or append to all for JSON. shown: the flows that count towards the limit. */
void show_servers(const struct show *s, json_t *all);
void show_server_flows(const struct show *s, json_t *all, uint64_t shown);

/* A flow's state in a word. word: of struct lb_conn. */
const char *show_server_flow_state(uint64_t word);
/* "down for 2m5s: connection refused", or "" without a check. */
enum { SERVER_HEALTH_SIZE = CHECK_REASON_SIZE + 128 };
void show_server_health(const struct server_row *row, char text[SERVER_HEALTH_SIZE]);
#endif
