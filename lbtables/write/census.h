/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_CENSUS_H
#define FL_LBTABLES_WRITE_CENSUS_H
/*
 * The census goes through a node's flows while packets change them. It corrects each task's count of active
 * connections (lb_load.h), and renews the bindings of clients that have a connection (lb_affinity.h). An error
 * of one census does not carry into the next. From the writer's thread, so that no resize is under way.
 */
#include "lbtables/lb_tables.h"

struct census;

/* ticks, now_ns: the data plane's clocks (lb_env.h). NULL: no memory. */
struct census *census_begin(struct lb_tables *tables, uint32_t ticks, uint64_t now_ns);
/* Call it for each spilled flow. client: of an IPv6 flow, else NULL. */
void census_add_flow(struct census *census, uint64_t key, uint64_t value, const struct lb_addr6 *client);
/* Adds the flow tables, corrects the loads, and frees the census. */
void census_end(struct census *census);
#endif
