/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_DIRECTOR_STATE_H
#define FL_TESTS_UNIT_BPF_DIRECTOR_STATE_H
/* Copies the director's tables between a history and the kernel's maps. */
#include <string.h>

#include "dataplane/kernel/load/maps.h"
#include "tests/unit/lbtables/director/families.h"
#include "tests/unit/lbtables/director/history.h"

enum { GROUPS = 32, LEASE_BUCKETS = LB_LEASE_PAGE_BUCKETS, CELLS = 4096, SERVERS = 512 };
enum { SERVICES = (int)HISTORY_SERVICES > FAMILIES_SERVICES ? (int)HISTORY_SERVICES : FAMILIES_SERVICES, POOLS = SERVICES + 2 };

/* All that the director reads or writes, as far as a history reaches. */
struct state {
	struct lb_director director;
	struct lb_director_state state;
	struct lb_pool pools[POOLS];
	uint16_t cells[CELLS];
	struct lb_server servers[SERVERS];
	uint64_t loads[SERVERS << LB_LINE_SHIFT], tags[GROUPS];
	struct lb_conn conns[GROUPS * LB_CONN_WAYS];
	struct lb_lease_bucket leases[LEASE_BUCKETS];
	struct lb_pool6 pools6[POOLS];
	struct lb_server6 servers6[SERVERS];
	struct lb_conn6 conns6[GROUPS * LB_CONN_WAYS];
};

static struct xdp_maps maps;

static inline void transfer(struct state *s, const struct lb_director_tables *t, bool to_tables)
{
#define TRANSFER(field, table) (to_tables ? memcpy(table, &(field), sizeof(field)) : memcpy(&(field), table, sizeof(field)))
	TRANSFER(s->director, t->director);
	TRANSFER(s->state, t->state);
	TRANSFER(s->pools, t->pools);
	TRANSFER(s->cells, t->cells);
	TRANSFER(s->servers, t->servers);
	TRANSFER(s->loads, t->loads);
	TRANSFER(s->tags, t->tags);
	TRANSFER(s->conns, t->conns);
	TRANSFER(s->leases, t->leases);
	if (maps.tables.director.ipv6.pools) {
		TRANSFER(s->pools6, t->ipv6.pools);
		TRANSFER(s->servers6, t->ipv6.servers);
		TRANSFER(s->conns6, t->ipv6.conns);
	}
#undef TRANSFER
}
#endif
