// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/director/lb_director_tables.h"

#include <errno.h>
#include <stdlib.h>

enum { CACHE_LINE = 64 };

/* As calloc, whose pages stay untouched, but at the start of a cache line, as in a BPF map. The byte before it has the shift. */
static void *alloc_lines(size_t count, size_t size)
{
	uint8_t *block = calloc(1, count * size + CACHE_LINE);
	const uint8_t shift = (uint8_t)(CACHE_LINE - (uintptr_t)block % CACHE_LINE);

	if (!block)
		return NULL;
	block[shift - 1] = shift;
	return block + shift;
}

static void free_lines(void *table)
{
	uint8_t *lines = table;

	if (lines)
		free(lines - lines[-1]);
}

int lb_director_tables_alloc(struct lb_director_tables *t)
{
	t->cell_count = t->cell_count ? t->cell_count : LB_CELLS_DEFAULT;
	t->groups = t->groups ? t->groups : LB_CONN_GROUPS_DEFAULT;
	t->director = calloc(1, sizeof(*t->director));
	t->state = alloc_lines(1, sizeof(*t->state));
	t->pools = calloc(LB_POOLS_MAX, sizeof(*t->pools));
	t->cells = calloc(t->cell_count, sizeof(*t->cells));
	t->servers = calloc(LB_SERVERS_MAX, sizeof(*t->servers));
	t->loads = calloc(LB_SERVERS_MAX, sizeof(*t->loads));
	t->tags = calloc(t->groups, sizeof(*t->tags));
	t->conns = alloc_lines(t->groups, LB_CONN_WAYS * sizeof(*t->conns));
	t->leases = alloc_lines(lb_lease_buckets(t->groups), sizeof(*t->leases));
	if (t->director && t->state && t->pools && t->cells && t->servers && t->loads && t->tags && t->conns && t->leases)
		return 0;
	lb_director_tables_free(t);
	return -ENOMEM;
}

int lb_director_tables_alloc6(struct lb_director_tables *t)
{
	t->ipv6.pools = calloc(LB_POOLS_MAX, sizeof(*t->ipv6.pools));
	t->ipv6.servers = calloc(LB_SERVERS_MAX, sizeof(*t->ipv6.servers));
	t->ipv6.conns = alloc_lines(t->groups, LB_CONN_WAYS * sizeof(*t->ipv6.conns));
	if (t->ipv6.pools && t->ipv6.servers && t->ipv6.conns)
		return 0;
	lb_director_tables_free(t);
	return -ENOMEM;
}

void lb_director_tables_free(struct lb_director_tables *t)
{
	free(t->ipv6.pools);
	free(t->ipv6.servers);
	free_lines(t->ipv6.conns);
	free(t->director);
	free_lines(t->state);
	free(t->pools);
	free(t->cells);
	free(t->servers);
	free(t->loads);
	free(t->tags);
	free_lines(t->conns);
	free_lines(t->leases);
	*t = (struct lb_director_tables){0};
}
