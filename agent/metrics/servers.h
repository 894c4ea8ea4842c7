/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_SERVERS_H
#define FL_AGENT_METRICS_SERVERS_H
/* The families that only servers have. data_plane.c and balancing.c add servers to those of the other backends. */
#include <stdio.h>
#include <string.h>

#include "agent/mesh/server_list.h"

/* server_list.h calls a service without a name by its port, and such a one has no series. */
static inline bool servers_are_named(const char *service)
{
	return *service && !strchr(service, '/');
}

/* A service's series come from its directors. */
static inline bool server_has_series(const struct server_row *row)
{
	return servers_are_named(row->service) && !row->is_reply_only;
}

static inline bool pool_has_series(const struct server_pool *pool)
{
	return servers_are_named(pool->service) && !pool->is_reply_only;
}

/* Prints nothing on a node without the director. */
void servers_metrics_print(FILE *page, const struct server_list *list, const struct lb_director_tables *tables);
#endif
