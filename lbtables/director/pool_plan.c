// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/director/pool_plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/director/lb_conn6.h"
#include "lbtables/director/roles.h"
#include "lbtables/write/address6.h"
#include "lbtables/write/extent.h"

bool pool_plan_has_same_endpoint(const struct lb_server *entry, const struct director_server *s)
{
	if (entry->port_be != s->port_be)
		return false;
	if (s->addr_be)
		return entry->addr_be == s->addr_be && !lb_server_is_ipv6(entry);
	return lb_addr6_equal(entry->addr6, address6_pack(&s->address6));
}

bool pool_plan_is_same_server(const struct lb_server *entry, const struct director_server *s)
{
	return pool_plan_has_same_endpoint(entry, s) && entry->forward == s->forward && entry->tunnel_port_be == s->tunnel_port_be;
}

/* States and shares of the ring. Names leave forward out, so that nodes that reach a server differently agree. */
static int plan_servers(struct pool_plan *plan, const struct director_service *service)
{
	const struct director_server *best;

	for (uint32_t i = 0; i < plan->count; i++) {
		const struct director_server *s = plan->server[i] = &service->servers[plan->count - 1 - i];

		if (s->is_director && s->forward == LB_FORWARD_LOCAL) { /* for lb_pool_own */
			plan->server[i] = plan->server[0];
			plan->server[0] = s;
		}
	}
	best = roles_find_best(plan->server, plan->count);
	for (uint32_t i = 0; i < plan->count; i++) {
		const struct director_server *s = plan->server[i];
		const struct lb_addr6 addr6 = address6_pack(&s->address6);
		const uint64_t identity[] = {(uint64_t)s->port_be << 32 | s->addr_be, addr6.half[0], addr6.half[1]};

		plan->state[i] = roles_state(service, s, best);
		plan->shares[i].name = ring_name(identity, s->addr_be ? sizeof(*identity) : sizeof(identity));
		plan->shares[i].weight = roles_is_in_ring(service, s, best) ? s->weight : 0;
		for (uint32_t j = 0; j < i; j++)
			if (plan->shares[j].name == plan->shares[i].name)
				return -EINVAL;
	}
	return 0;
}

/* A server keeps its entry, also a removed one that returns. A free entry has a flow if a CPU was slow to add it. */
static int plan_ids(const struct lb_director_tables *t, struct pool_plan *plan)
{
	uint32_t next = t->director->next_server, looked = 0;

	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		if (t->servers[id].pool != plan->pool || t->servers[id].state == LB_SERVER_FREE)
			continue;
		for (uint32_t i = 0; i < plan->count; i++)
			if (pool_plan_is_same_server(&t->servers[id], plan->server[i]))
				plan->id[i] = (uint16_t)id;
	}
	for (uint32_t i = plan->count; i-- > 0;) {
		while (!plan->id[i]) {
			if (looked++ == pool_plan_id_count(t))
				return -EMFILE;
			next = (next + 1) % pool_plan_id_count(t);
			if (next && t->servers[next].state == LB_SERVER_FREE && !lb_read_once(lb_director_load(t, next)))
				plan->id[i] = (uint16_t)next;
		}
	}
	return 0;
}

/* With the same servers in the same order, the pool keeps its ids and cells, and no other entry need be read. */
static bool plan_in_place(const struct lb_director_tables *t, struct pool_plan *plan)
{
	const struct lb_pool *pool = &t->pools[plan->pool];

	if (!t->cells || lb_run_count(pool->members) != plan->count || lb_run_count(pool->ring) != plan->ring_size)
		return false;
	for (uint32_t i = 0; i < plan->count; i++)
		if (!pool_plan_is_same_server(&t->servers[t->cells[lb_run_first(pool->members) + i]], plan->server[i]))
			return false;
	memcpy(plan->id, &t->cells[lb_run_first(pool->members)], plan->count * sizeof(*plan->id));
	plan->members = pool->members;
	plan->ring = pool->ring;
	return true;
}

/* A run stays in place while it needs as many units. moves: only if there is no other room. */
static int plan_run(struct extent *cells, uint64_t old, uint32_t count, bool moves, uint64_t *run)
{
	const bool fits = pool_plan_units(count) == pool_plan_units(lb_run_count(old));
	uint32_t first = count ? EXTENT_NONE : 0;

	if (count && (moves || !fits))
		first = extent_take(cells, count);
	if (first == EXTENT_NONE && fits)
		first = lb_run_first(old);
	*run = (uint64_t)count << 32 | first;
	return first == EXTENT_NONE ? -ENOSPC : 0;
}

static int plan_cells(const struct lb_director_tables *t, struct pool_plan *plan)
{
	const struct lb_pool *pool = &t->pools[plan->pool];
	struct extent cells;
	int err = extent_init(&cells, t->cell_count, POOL_PLAN_CELL_UNIT);

	if (err)
		return err;
	for (const struct lb_pool *p = t->pools; p < t->pools + LB_POOLS_MAX; p++) {
		if (lb_run_count(p->members))
			extent_mark(&cells, lb_run_first(p->members), lb_run_count(p->members));
		if (lb_run_count(p->ring))
			extent_mark(&cells, lb_run_first(p->ring), lb_run_count(p->ring));
	}
	err = plan_run(&cells, pool->ring, plan->ring_size, false, &plan->ring);
	if (!err) /* a scan of members that shift in place could miss the only usable one */
		err = plan_run(&cells, pool->members, plan->count, true, &plan->members);
	extent_free(&cells);
	return err;
}

/* Without a previous ring, so that all nodes build the same one whatever their histories. */
static int plan_ring(struct pool_plan *plan)
{
	bool usable = false;
	int64_t built;

	for (uint32_t i = 0; i < plan->count; i++)
		usable |= plan->shares[i].weight != 0;
	if (!plan->ring_size || !usable)
		return 0;
	built = ring_build(plan->shares, plan->count, plan->ring_size, NULL, 0, plan->owners);
	return built < 0 ? (int)built : 0;
}

static uint64_t digest_of(const struct pool_plan *plan, const struct director_service *service)
{
	uint64_t parts[] = {ring_name(plan->id, plan->count * sizeof(*plan->id)), 0, plan->ring_size, service->balancing.scheduler};

	for (uint32_t i = 0; i < plan->count; i++)
		parts[1] = ring_name((uint64_t[]){parts[1], plan->shares[i].name, plan->shares[i].weight}, 3 * sizeof(uint64_t));
	return ring_name(parts, sizeof(parts)) | 1;
}

static int fill(const struct lb_director_tables *t, const struct director_service *service, struct pool_plan *plan)
{
	int err = plan_servers(plan, service);

	if (err)
		return err;
	plan->keeps_members = service->is_settled && plan_in_place(t, plan);
	if (!plan->keeps_members)
		err = plan_ids(t, plan);
	if (err)
		return err;
	plan->digest = digest_of(plan, service);
	plan->changes_cells = plan->digest != t->pools[plan->pool].digest;
	if (!plan->changes_cells)
		return 0;
	if (!plan->keeps_members)
		err = plan_cells(t, plan);
	if (err || !t->cells)
		return err;
	return plan_ring(plan);
}

int pool_plan_make(const struct lb_director_tables *t, const struct director_service *service, struct pool_plan **out)
{
	const uint32_t pool = director_find(t, service->name) ?: director_find(t, 0);
	const uint32_t ring_size = director_ring_size(service);
	struct pool_plan *plan;
	int err;

	if (!pool)
		return -EMFILE;
	plan = calloc(1, sizeof(*plan) + ring_size * sizeof(*plan->owners));
	if (!plan)
		return -ENOMEM;
	plan->pool = pool;
	plan->count = service->server_count;
	plan->ring_size = ring_size;
	err = fill(t, service, plan);
	if (err) {
		free(plan);
		return err;
	}
	*out = plan;
	return 0;
}
