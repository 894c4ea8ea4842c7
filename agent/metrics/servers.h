/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_SERVERS_H
#define FL_AGENT_METRICS_SERVERS_H
/* The families that only servers have. data_plane.c and balancing.c add servers to those of the other backends. */
#include <stdio.h>

#include "agent/mesh/server_list.h"

/* Prints nothing on a node without the director. */
void servers_metrics_print(FILE *page, const struct server_list *list, const struct lb_director_tables *tables);
#endif
