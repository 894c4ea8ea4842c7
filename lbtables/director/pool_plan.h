/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_POOL_PLAN_H
#define FL_LBTABLES_DIRECTOR_POOL_PLAN_H
/* What director_set_service works out before it changes anything: a pool's ids, states, cells and ring. */
#include "lbtables/director/director.h"
#include "lbtables/rules/ring.h"

enum { POOL_PLAN_CELL_UNIT = 32 };

/* Servers are in the pool's order. */
struct pool_plan {
	uint32_t pool, count, ring_size;
	uint64_t members, ring, digest;
	bool keeps_members, changes_cells;
	const struct director_server *server[LB_POOL_SERVERS_MAX];
	uint16_t id[LB_POOL_SERVERS_MAX];
	uint8_t state[LB_POOL_SERVERS_MAX];
	struct ring_backend shares[LB_POOL_SERVERS_MAX];
	uint16_t owners[]; /* ring_size; by position */
};

/* Returns 0, or an error of director_set_service. The caller frees *plan, which points into the service. */
int pool_plan_make(const struct lb_director_tables *t, const struct director_service *service, struct pool_plan **plan);

/* The address and port. */
bool pool_plan_has_same_endpoint(const struct lb_server *entry, const struct director_server *server);
/* Those, and the way of forwarding. */
bool pool_plan_is_same_server(const struct lb_server *entry, const struct director_server *server);

/* Ids go round within the present table, so that servers which come and go do not make it grow. */
static inline uint32_t pool_plan_id_count(const struct lb_director_tables *t)
{
	return t->server_count ?: LB_SERVERS_MAX;
}

static inline uint32_t pool_plan_units(uint32_t count)
{
	return (count + POOL_PLAN_CELL_UNIT - 1) / POOL_PLAN_CELL_UNIT;
}
#endif
