/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_ACCESS_H
#define FL_AGENT_SHOW_ACCESS_H
/* The clients that a frontend and its twin block, by the service's lists or the node's rules. The tables are the source. */
#include <jansson.h>

#include "lbtables/write/frontends.h"

/* A new list of addresses, prefixes and ranges. */
json_t *access_blocked_json(const struct lb_tables *tables, const struct frontend *frontend);
/* Continues the frontend's row with the first of the blocked clients, or of the others if those are fewer. */
void access_print(const struct lb_tables *tables, const struct frontend *frontend);
#endif
