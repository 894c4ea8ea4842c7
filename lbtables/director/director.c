// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/director/director.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "lbtables/director/lb_conn6.h"
#include "lbtables/director/lb_failure.h"
#include "lbtables/director/lb_filter.h"
#include "lbtables/director/pool_plan.h"
#include "lbtables/lb_limits.h"
#include "lbtables/rules/ring.h"
#include "lbtables/write/address6.h"

enum {
	DIGEST_STALE = 2, /* no plan's, so the next writer writes the cells again; with 0 the pool could be freed */
	/* A ring keeps its size while servers come and go, because another size moves every client. */
	RING_SIZE_SMALL = 16411,
	RING_SMALL_SERVERS_MAX = 128,
	SHARED_PORTS_MIN = 16384,
	SHARED_PORTS_RESERVED = 32768 - LB_SOURCE_PORT_FIRST,
};

#define STORE LB_SET

static const uint8_t schedulers[] = {
    [BALANCING_MH] = LB_POOL_HASH,   [BALANCING_SH] = LB_POOL_HASH, [BALANCING_RR] = LB_POOL_TURN, [BALANCING_WRR] = LB_POOL_TURN,
    [BALANCING_LC] = LB_POOL_LC,     [BALANCING_WLC] = LB_POOL_WLC, [BALANCING_SED] = LB_POOL_SED, [BALANCING_NQ] = LB_POOL_NQ,
    [BALANCING_TWOS] = LB_POOL_TWOS, [BALANCING_FO] = LB_POOL_FO,
};

const char *director_forward_name(uint32_t forward)
{
	static const char *const names[] = {
	    [LB_FORWARD_FULLNAT] = "fullnat", [LB_FORWARD_NAT] = "nat",   [LB_FORWARD_LOCAL] = "local",
	    [LB_FORWARD_DR] = "dr",           [LB_FORWARD_IPIP] = "ipip", [LB_FORWARD_GUE] = "gue"};

	return forward <= LB_FORWARD_GUE ? names[forward] : "unknown";
}

const char *director_refusal(const struct director_server *s, uint8_t families)
{
	const bool crosses = families & (s->addr_be ? BALANCING_IPV6 : BALANCING_IPV4);

	if (crosses && s->forward == LB_FORWARD_LOCAL)
		return "a program on the node takes only clients of its address's family; make a service for each family";
	if (crosses && (s->forward == LB_FORWARD_NAT || s->forward == LB_FORWARD_DR))
		return "nat and dr take only clients of the server's family; use fullnat, ipip or gue, or make a service for "
		       "each family";
	return NULL;
}

/* Rounded up, and one more, because a packet may come at the end of its tick. */
static uint32_t ticks_of(uint32_t seconds)
{
	return seconds ? (uint32_t)(((uint64_t)seconds * 1000000000) >> LB_TICK_SHIFT) + 2 : 0;
}

/* The larger range that the kernel gives to no socket. If both are small, the driver reserves one. */
static void set_shared_ports(struct lb_director *d, const struct director_config *c)
{
	const uint32_t below = c->local_first > LB_SOURCE_PORT_FIRST ? c->local_first - (uint32_t)LB_SOURCE_PORT_FIRST : 0;
	const uint32_t above = 65535U - c->local_last;
	const bool scarce = below < SHARED_PORTS_MIN && above < SHARED_PORTS_MIN;

	STORE(d->shared_count, 1); /* first plus count stays a port meanwhile */
	STORE(d->shared_first, (uint16_t)(scarce || below >= above ? LB_SOURCE_PORT_FIRST : c->local_last + 1));
	STORE(d->shared_count, (uint16_t)(scarce ? SHARED_PORTS_RESERVED : below >= above ? below : above));
	d->reserves = scarce && c->has_fullnat;
}

int director_set_config(struct lb_director_tables *t, const struct director_config *c)
{
	struct lb_director *d = t->director, next = {0};

	if (!d->tcp_ticks) {
		if (getrandom(d->secret, sizeof(d->secret), 0) != sizeof(d->secret))
			return -errno;
		d->load_shift = LB_LINE_SHIFT;
	}
	STORE(d->group_mask, t->groups - 1);
	STORE(d->mac, lb_load_mac(c->mac));
	STORE(d->udp_ticks, ticks_of(c->udp_timeout_s ? c->udp_timeout_s : DIRECTOR_UDP_TIMEOUT_S));
	STORE(d->tcp_ticks, ticks_of(c->tcp_timeout_s ? c->tcp_timeout_s : DIRECTOR_TCP_TIMEOUT_S));
	set_shared_ports(&next, c);
	if (next.shared_first != d->shared_first || next.shared_count != d->shared_count || next.reserves != d->reserves)
		set_shared_ports(d, c);
	return 0;
}

void director_set_route(struct lb_server *s, const struct director_route *route)
{
	const uint32_t headers = lb_server_headers(s);
	const uint32_t mtu = route->mtu > UINT16_MAX ? UINT16_MAX : route->mtu;
	const uint16_t inner = (uint16_t)(mtu > LB_MTU_MIN + headers ? mtu - headers : LB_MTU_MIN);
	const uint64_t hop = (route->ifindex && route->mac ? lb_load_mac(route->mac) | LB_HOP_UPLINK : 0) |
			     (route->asks ? LB_HOP_ASKS : 0) | (uint64_t)route->prefix << LB_HOP_PREFIX_SHIFT;

	/* A store would take the entry's cache line from every CPU. */
	if (route->ifindex && (s->mtu != inner || s->gateway_be != route->gateway_be || s->source_be != route->source_be)) {
		STORE(s->mtu, inner);
		STORE(s->gateway_be, route->gateway_be);
		STORE(s->source_be, route->source_be);
	}
	if (s->hop != hop || s->ifindex != route->ifindex) {
		STORE(s->hop, hop);
		STORE(s->ifindex, route->ifindex);
	}
}

static void write_address6(struct lb_addr6 *to, const struct in6_addr *address)
{
	if (!lb_addr6_equal(*to, address6_pack(address)))
		lb_addr6_write(to, address6_pack(address));
}

void director_set_route6(struct lb_server6 *s, const struct in6_addr *gateway, const struct in6_addr *source)
{
	write_address6(&s->gateway, gateway);
	write_address6(&s->source, source);
}

uint32_t director_find(const struct lb_director_tables *t, uint64_t name)
{
	for (uint32_t id = 1; id < LB_POOLS_MAX; id++)
		if (t->pools[id].name == name)
			return id;
	return 0;
}

static bool has_ipv6_server(const struct director_service *service)
{
	for (uint32_t i = 0; i < service->server_count; i++)
		if (!service->servers[i].addr_be)
			return true;
	return false;
}

uint32_t director_ring_size(const struct director_service *service)
{
	const uint8_t scheduler = schedulers[service->balancing.scheduler];

	if (!service->server_count || (scheduler != LB_POOL_HASH && scheduler != LB_POOL_TWOS && !service->balancing.slow_start_s))
		return 0;
	if (service->ring_size)
		return service->ring_size;
	return service->server_count <= RING_SMALL_SERVERS_MAX ? RING_SIZE_SMALL : LB_RING_SIZE_DEFAULT;
}

uint32_t director_ring_size_small(uint32_t server_count)
{
	static const uint32_t primes[] = {1031, 2053, 4099, 8209, RING_SIZE_SMALL, 32771};

	for (size_t i = 0; i < sizeof(primes) / sizeof(primes[0]); i++)
		if (server_count * (RING_SIZE_SMALL / RING_SMALL_SERVERS_MAX) <= primes[i])
			return primes[i];
	return LB_RING_SIZE_DEFAULT;
}

uint32_t director_cells(const struct director_service *service)
{
	return (pool_plan_units(service->server_count) + pool_plan_units(director_ring_size(service))) * POOL_PLAN_CELL_UNIT;
}

static void write_identity(struct lb_director_tables *t, uint32_t id, uint32_t pool, const struct director_server *s)
{
	struct lb_server *entry = &t->servers[id];

	*entry = (struct lb_server){.addr_be = s->addr_be,
				    .port_be = s->port_be,
				    .tunnel_port_be = s->tunnel_port_be,
				    .pool = (uint16_t)pool,
				    .forward = s->forward};
	if (!s->addr_be) {
		entry->addr6 = address6_pack(&s->address6);
		entry->addr_be = lb_conn_name(t->director, entry->addr6);
	}
	lb_filter_add(t->state->server_addresses, lb_filter_bit_of_address(entry->addr_be));
	t->director->next_server = id;
}

uint32_t director_add_removed(struct lb_director_tables *t, uint32_t pool, const struct director_server *server)
{
	for (uint32_t i = 1; i <= pool_plan_id_count(t); i++) {
		const uint32_t id = (t->director->next_server + i) % pool_plan_id_count(t);

		if (id && t->servers[id].state == LB_SERVER_FREE && !lb_read_once(lb_director_load(t, id))) {
			write_identity(t, id, pool, server);
			STORE(t->servers[id].state, LB_SERVER_REMOVED);
			return id;
		}
	}
	return 0;
}

static bool is_out_for_a_fault(const struct lb_server *entry)
{
	return entry->state == LB_SERVER_EJECTED || lb_server_has_failed(entry->state);
}

/* Servers that gain flows change before the pool does, so that a new flow always finds one. */
static void write_servers(struct lb_director_tables *t, const struct pool_plan *plan, const struct director_service *service,
			  director_added *added, void *context)
{
	for (uint32_t i = plan->count; i-- > 0;) {
		const struct director_server *s = plan->server[i];
		struct lb_server *entry = &t->servers[plan->id[i]];

		if (entry->state == LB_SERVER_FREE) {
			write_identity(t, plan->id[i], plan->pool, s);
			added(context, plan->id[i]);
		}
		STORE(entry->is_director, s->is_director);
		STORE(entry->max_connections, s->max_connections ? s->max_connections : service->balancing.max_connections);
		if (plan->state[i] == LB_SERVER_ACTIVE)
			STORE(entry->weight, s->weight);
		if (plan->state[i] == LB_SERVER_ACTIVE && is_out_for_a_fault(entry))
			lb_failure_note_return(t->state, plan->id[i]);
		if (plan->state[i] == LB_SERVER_ACTIVE || entry->state == LB_SERVER_FREE)
			STORE(entry->state, plan->state[i]);
	}
}

/* With on_down reset a server that leaves has lost its role, unless the service only reaches it in another way now. */
static void remove_server(struct lb_server *entry, const struct director_service *service)
{
	bool keeps_connections = !(service->options.flags & LB_POOL_RESETS);

	if (lb_server_is_removed(entry->state))
		return;
	for (uint32_t i = 0; i < service->server_count && !keeps_connections; i++)
		keeps_connections = pool_plan_has_same_endpoint(entry, &service->servers[i]);
	STORE(entry->state, keeps_connections ? LB_SERVER_REMOVED : LB_SERVER_DISMISSED);
}

static void lower_servers(struct lb_director_tables *t, const struct pool_plan *plan, const struct director_service *service)
{
	uint64_t listed[LB_SERVERS_MAX / 64] = {0};

	for (uint32_t i = 0; i < plan->count; i++) {
		STORE(t->servers[plan->id[i]].state, plan->state[i]);
		STORE(t->servers[plan->id[i]].weight, plan->server[i]->weight);
		listed[plan->id[i] / 64] |= 1ULL << (plan->id[i] % 64);
	}
	for (uint32_t id = 1; !plan->keeps_members && id < LB_SERVERS_MAX; id++)
		if (t->servers[id].pool == plan->pool && t->servers[id].state != LB_SERVER_FREE &&
		    !(listed[id / 64] >> (id % 64) & 1))
			remove_server(&t->servers[id], service);
}

static uint32_t common_divisor(uint32_t a, uint32_t b)
{
	return b ? common_divisor(b, a % b) : a;
}

/* rr continues behind the last server that it picked, or behind that one's predecessor if it is gone. */
static uint32_t follow_position(const struct lb_director_tables *t, const struct pool_plan *plan, uint32_t position)
{
	const uint64_t old = t->pools[plan->pool].members;

	for (position = position < lb_run_count(old) ? position : lb_run_count(old); position; position--)
		for (uint32_t i = 0; i < plan->count; i++)
			if (plan->id[i] == t->cells[lb_run_first(old) + position - 1])
				return i + 1;
	return 0;
}

/* As in IPVS, a change sends wrr back to the list's head, in the nearest round. A new service begins in the last one. */
static void write_cursor(struct lb_director_tables *t, const struct pool_plan *plan, uint32_t scheduler)
{
	struct lb_pool *pool = &t->pools[plan->pool];
	uint64_t *stored = &t->state->cursors[lb_cursor_place(plan->pool)];
	const uint64_t cursor = lb_read_once(stored);
	uint32_t step = 0, heaviest = 0, top, level = (uint32_t)(cursor >> 32);

	for (uint32_t i = 0; scheduler == BALANCING_WRR && i < plan->count; i++) {
		step = common_divisor(step, plan->shares[i].weight);
		heaviest = plan->shares[i].weight > heaviest ? plan->shares[i].weight : heaviest;
	}
	top = step ? heaviest - step + 1 : 0;
	if (step > 1 && level <= top)
		level = level / step * step + 1;
	level = level > top ? top : level;
	STORE(pool->step, (uint16_t)step);
	STORE(pool->top, (uint16_t)top);
	STORE(*stored, step ? (uint64_t)(level ? level : 1) << 32 : follow_position(t, plan, (uint32_t)cursor));
}

static void write_cells(struct lb_director_tables *t, const struct pool_plan *plan, const struct director_service *service)
{
	struct lb_pool *pool = &t->pools[plan->pool];
	uint16_t *members, *ring;

	if (!t->cells) {
		pool->members = plan->members;
		pool->ring = plan->ring;
		pool->digest = plan->digest;
		return;
	}
	members = &t->cells[lb_run_first(plan->members)];
	ring = &t->cells[lb_run_first(plan->ring)];
	pool->digest = 0;
	write_cursor(t, plan, service->balancing.scheduler);
	for (uint32_t i = 0; i < plan->count; i++)
		STORE(members[i], plan->id[i]);
	STORE(pool->members, plan->members);
	for (uint32_t slot = 0; slot < plan->ring_size; slot++)
		if (ring[slot] != plan->id[plan->owners[slot]])
			STORE(ring[slot], plan->id[plan->owners[slot]]);
	STORE(pool->ring, plan->ring);
	STORE(pool->scheduler, schedulers[service->balancing.scheduler]);
	pool->digest = plan->digest;
}

static void write_options(struct lb_pool *pool, const struct director_service *service)
{
	const struct balancing *b = &service->balancing;
	const bool is_by_arp = b->announce == BALANCING_ANNOUNCE_ARP && (b->address_count || b->address6_count);

	STORE(pool->prefix, b->affinity_s ? b->affinity_prefix : b->scheduler == BALANCING_SH ? 32 : 0);
	STORE(pool->prefix6, b->affinity_s && b->affinity_prefix6 ? b->affinity_prefix6 : (uint8_t)BALANCING_AFFINITY_PREFIX6);
	STORE(pool->has_ipv6, has_ipv6_server(service));
	STORE(pool->affinity_ticks, ticks_of(b->affinity_s));
	STORE(pool->tries, (uint8_t)service->options.tries);
	STORE(pool->log, director_log(&service->options));
	STORE(pool->tcp_ticks, ticks_of(service->options.tcp_timeout_s));
	STORE(pool->udp_ticks, ticks_of(service->options.udp_timeout_s));
	STORE(pool->options, (uint16_t)(service->options.flags | (is_by_arp ? LB_POOL_BY_ARP : 0)));
	for (uint32_t i = 0; i < service->source_count; i++)
		STORE(pool->sources_be[i], service->sources_be[i]);
	STORE(pool->source_count, (uint16_t)service->source_count);
}

static void write_sources6(struct lb_pool6 *pool, const struct director_service *service)
{
	for (uint32_t i = 0; i < service->source6_count; i++)
		write_address6(&pool->sources[i], &service->sources6[i]);
	STORE(pool->source_count, service->source6_count);
}

int director_set_service(struct lb_director_tables *t, const struct director_service *service, director_added *added, void *context)
{
	struct pool_plan *plan;
	uint32_t pool;
	int err;

	if (service->server_count > LB_POOL_SERVERS_MAX || service->source_count > LB_POOL_SOURCES_MAX ||
	    service->source6_count > LB_POOL_SOURCES_MAX)
		return -E2BIG;
	if (!t->ipv6.pools && has_ipv6_server(service))
		return -EAFNOSUPPORT;
	err = pool_plan_make(t, service, &plan);
	if (err)
		return err;
	pool = plan->pool;
	t->pools[pool].name = service->name;
	write_options(&t->pools[pool], service);
	if (t->ipv6.pools)
		write_sources6(&t->ipv6.pools[pool], service);
	write_servers(t, plan, service, added, context);
	if (plan->changes_cells)
		write_cells(t, plan, service);
	lower_servers(t, plan, service);
	free(plan);
	return (int)pool;
}

uint32_t director_shed(struct lb_director_tables *t, const struct director_service *service)
{
	const uint32_t pool = director_find(t, service->name);

	if (!pool)
		return 0;
	for (struct lb_server *s = t->servers; s < t->servers + LB_SERVERS_MAX; s++) {
		bool stays = s->pool != pool || s->state == LB_SERVER_FREE;

		for (uint32_t i = 0; i < service->server_count && !stays; i++)
			stays = pool_plan_is_same_server(s, &service->servers[i]);
		if (!stays)
			remove_server(s, service);
	}
	if (lb_run_count(t->pools[pool].ring) != director_ring_size(service)) {
		t->pools[pool].digest = DIGEST_STALE;
		STORE(t->pools[pool].ring, 0);
	}
	return pool;
}

static int compare_runs(const void *a, const void *b)
{
	return (int)lb_run_first(**(uint64_t *const *)a) - (int)lb_run_first(**(uint64_t *const *)b);
}

/* A reader of a run that moves may meet another cell of the same pool, which is as good for a new flow. */
void director_compact(struct lb_director_tables *t)
{
	uint64_t *runs[2 * LB_POOLS_MAX];
	uint32_t count = 0, next = POOL_PLAN_CELL_UNIT;

	for (struct lb_pool *p = t->pools; p < t->pools + LB_POOLS_MAX; p++) {
		if (lb_run_count(p->members))
			runs[count++] = &p->members;
		if (lb_run_count(p->ring))
			runs[count++] = &p->ring;
	}
	qsort((void *)runs, count, sizeof(*runs), compare_runs);
	for (uint64_t **run = runs; run < runs + count; next += pool_plan_units(lb_run_count(**run++)) * POOL_PLAN_CELL_UNIT) {
		struct lb_pool *pool = &t->pools[(size_t)((char *)*run - (char *)t->pools) / sizeof(*pool)];
		const uint64_t digest = pool->digest;

		STORE(pool->digest, DIGEST_STALE);
		for (uint32_t i = 0; t->cells && next != lb_run_first(**run) && i < lb_run_count(**run); i++)
			STORE(t->cells[next + i], t->cells[lb_run_first(**run) + i]);
		STORE(**run, (uint64_t)lb_run_count(**run) << 32 | next);
		STORE(pool->digest, digest);
	}
}

void director_keep(struct lb_director_tables *t, const uint64_t *keep)
{
	for (uint32_t id = 1; id < LB_POOLS_MAX; id++) {
		struct lb_pool *pool = &t->pools[id];

		if (!pool->name || keep[id / 64] >> (id % 64) & 1)
			continue;
		pool->digest = 0;
		STORE(pool->members, 0);
		STORE(pool->ring, 0);
		STORE(t->state->cursors[lb_cursor_place(id)], 0);
		STORE(pool->affinity_ticks, 0);
	}
	for (struct lb_server *s = t->servers; s < t->servers + LB_SERVERS_MAX; s++)
		if (s->state != LB_SERVER_FREE && !(keep[s->pool / 64] >> (s->pool % 64) & 1))
			STORE(s->state, LB_SERVER_REMOVED);
}
