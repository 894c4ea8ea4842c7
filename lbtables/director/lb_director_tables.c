// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/director/lb_director_tables.h"

#include <errno.h>
#include <stdlib.h>

int lb_director_tables_alloc(struct lb_director_tables *t)
{
	t->cell_count = t->cell_count ? t->cell_count : LB_CELLS_DEFAULT;
	t->groups = t->groups ? t->groups : LB_CONN_GROUPS_DEFAULT;
	t->director = calloc(1, sizeof(*t->director));
	t->pools = calloc(LB_POOLS_MAX, sizeof(*t->pools));
	t->cells = calloc(t->cell_count, sizeof(*t->cells));
	t->servers = calloc(LB_SERVERS_MAX, sizeof(*t->servers));
	t->loads = calloc(LB_SERVERS_MAX, sizeof(*t->loads));
	t->tags = calloc(t->groups, sizeof(*t->tags));
	t->conns = calloc(t->groups, LB_CONN_WAYS * sizeof(*t->conns));
	if (t->director && t->pools && t->cells && t->servers && t->loads && t->tags && t->conns)
		return 0;
	lb_director_tables_free(t);
	return -ENOMEM;
}

int lb_director_tables_alloc6(struct lb_director_tables *t)
{
	t->ipv6.pools = calloc(LB_POOLS_MAX, sizeof(*t->ipv6.pools));
	t->ipv6.servers = calloc(LB_SERVERS_MAX, sizeof(*t->ipv6.servers));
	t->ipv6.conns = calloc(t->groups, LB_CONN_WAYS * sizeof(*t->ipv6.conns));
	if (t->ipv6.pools && t->ipv6.servers && t->ipv6.conns)
		return 0;
	lb_director_tables_free(t);
	return -ENOMEM;
}

void lb_director_tables_free(struct lb_director_tables *t)
{
	free(t->ipv6.pools);
	free(t->ipv6.servers);
	free(t->ipv6.conns);
	free(t->director);
	free(t->pools);
	free(t->cells);
	free(t->servers);
	free(t->loads);
	free(t->tags);
	free(t->conns);
	*t = (struct lb_director_tables){0};
}
