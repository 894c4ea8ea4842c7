/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECTOR_TABLES_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECTOR_TABLES_H
/* Where the director's tables lie in this process: mmapped BPF maps or the heap. */
#include "lbtables/director/lb_event_types.h"

/* All NULL on a node that has had neither an IPv6 server nor an IPv6 frontend with servers. */
struct lb_director_tables6 {
	struct lb_pool6 *pools;
	struct lb_server6 *servers;
	struct lb_conn6 *conns;
};

struct lb_director_tables {
	struct lb_director *director;    /* NULL: there are none */
	struct lb_director_state *state; /* NULL for a reader of an earlier release's tables */
	struct lb_pool *pools;           /* LB_POOLS_MAX */
	uint16_t *cells;                 /* NULL: the writer only counts them */
	struct lb_server *servers;       /* LB_SERVERS_MAX */
	uint64_t *loads;                 /* as many: lb_director_load */
	uint64_t *tags;                  /* a word for each group */
	struct lb_conn *conns;           /* LB_CONN_WAYS for each group */
	struct lb_lease_bucket *leases;  /* lb_lease_buckets(groups); NULL as state is */
	struct lb_events *events;        /* NULL: packets report none. It is not freed with the rest */
	uint32_t cell_count, groups;
	uint32_t pool_count, server_count; /* not 0: only so many have memory yet, and the rest reads as free */
	struct lb_director_tables6 ipv6;
};

static inline uint64_t *lb_director_load(const struct lb_director_tables *t, uint32_t server)
{
	return &t->loads[lb_load_place(t->director, server)];
}

/* Zeroed tables on the heap. cell_count and groups (a power of two) are kept; 0 means the default. 0 or -ENOMEM. */
int lb_director_tables_alloc(struct lb_director_tables *tables);
/* Adds the IPv6 tables to those. After a failure all are freed. */
int lb_director_tables_alloc6(struct lb_director_tables *tables);
void lb_director_tables_free(struct lb_director_tables *tables);
#endif
