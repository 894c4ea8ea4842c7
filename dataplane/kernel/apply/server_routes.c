// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/server_routes.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/xdp.h"
#include "lbtables/director/ends.h"
#include "lbtables/rules/ring.h"

enum {
	REFRESH_MS = 2900,   /* asking keeps the kernel's neighbour entries fresh, and some sysctls send no event */
	REFRESH_BATCH = 512, /* servers in one call, unless an event asks for all */
	REST_FACTOR = 10,    /* a storm of events takes at most a tenth of the daemon's time */
	GRACE_MS = 2000,     /* for a route that has vanished; longer than a takeover */
};

static void set_bit(uint64_t *bits, uint32_t index, bool value)
{
	if (value)
		bits[index / 64] |= 1ULL << index % 64;
	else
		bits[index / 64] &= ~(1ULL << index % 64);
}

/* fullnat's source address of this index; not set: there are no more. */
static struct ip_address named_source(const struct lb_director_tables *t, const struct lb_server *s, uint32_t index)
{
	if (s->forward != LB_FORWARD_FULLNAT)
		return (struct ip_address){0};
	if (!lb_server_is_ipv6(s) && index < t->pools[s->pool].source_count)
		return ip_address_of4((struct in_addr){t->pools[s->pool].sources_be[index]});
	if (lb_server_is_ipv6(s) && t->ipv6.pools && index < t->ipv6.pools[s->pool].source_count)
		return ip_address_of6(address6_unpack(t->ipv6.pools[s->pool].sources[index]));
	return (struct ip_address){0};
}

/* As connect(2) does, it looks a second time with the source that the first lookup chose. */
static int find_route(struct dataplane *dp, const struct lb_server *s, struct ip_address to, struct neighbours_route *found)
{
	const struct server_routes *r = &dp->servers.routes;
	const struct ip_address named = named_source(&dp->maps.tables.director, s, 0);
	const bool by_source = dp->routing.rules & LB_ROUTING_SOURCE;
	const int err = neighbours_route(dp->neighbours, to, (struct ip_address){0}, found);
	struct ip_address own = named;
	int second = err;

	if (ip_address_is_set(found->source))
		own = dp_substitute(r->substitutes, r->substitute_count, found->source);
	if (by_source && s->forward != LB_FORWARD_DR)
		second = neighbours_route(dp->neighbours, to, ip_address_is_set(named) ? named : own, found);
	if (second == -ENETUNREACH && !err && ip_address_is_set(named)) /* the kernel routes from no floating address */
		second = neighbours_route(dp->neighbours, to, own, found);
	found->source = own;
	return second;
}

/* Can two packets to the server have different routes? */
static bool depends_on_packet(struct dataplane *dp, const struct lb_server *s, struct ip_address to,
			      const struct neighbours_route *found)
{
	if (s->forward == LB_FORWARD_DR || !dp->routing.rules)
		return false;
	if (s->forward == LB_FORWARD_NAT || (dp->routing.rules & LB_ROUTING_PORTS))
		return true;
	for (uint32_t i = 1;; i++) {
		const struct ip_address source = named_source(&dp->maps.tables.director, s, i);
		struct neighbours_route other;

		if (!ip_address_is_set(source))
			return false;
		if (neighbours_route(dp->neighbours, to, source, &other))
			return true;
		if (other.ifindex != found->ifindex || other.mtu != found->mtu || !ip_address_equals(other.gateway, found->gateway))
			return true;
	}
}

/* NULL: the interface has gone meanwhile. */
static struct server_hop *find_link(struct dataplane *dp, uint32_t ifindex)
{
	struct server_hop *hop = &dp->servers.routes.hop;

	if (hop->link.ifindex != ifindex) {
		*hop = (struct server_hop){0};
		if (uplink_read_by_index(ifindex, &hop->link))
			return NULL;
	}
	return hop;
}

static struct server_hop *find_hop(struct dataplane *dp, uint32_t ifindex, struct ip_address address)
{
	struct server_hop *hop = find_link(dp, ifindex);

	if (!hop)
		return NULL;
	if (!ip_address_equals(hop->address, address))
		hop->is_resolved = !hop->link.raw && !neighbours_mac(dp->neighbours, address, ifindex, hop->mac);
	hop->address = address;
	return hop;
}

/* A router's advertisement or a sysctl may lower an interface's MTU for IPv6 alone. */
static uint32_t mtu_of(struct server_hop *hop, const struct neighbours_route *found, bool ipv6)
{
	char name[sizeof("ipv6/conf//mtu") + IF_NAMESIZE];

	if (ipv6 && !hop->mtu6) {
		snprintf(name, sizeof(name), "ipv6/conf/%s/mtu", hop->link.name);
		hop->mtu6 = (uint32_t)sysctls_read(name);
	}
	if (found->mtu)
		return MIN(found->mtu, hop->link.mtu);
	if (ipv6)
		return MIN(hop->mtu6, hop->link.mtu);
	return hop->link.mtu;
}

/* What only the table's entry tells: all next hops, and the subnet. */
static void follow_entry(struct dataplane *dp, const struct lb_server *s, struct ip_address to,
			 const struct neighbours_route *found, struct director_route *route)
{
	const uint8_t least = ip_address_is_set(found->gateway) ? director_subnet_guess(ip_address_is6(to)) : 0;
	struct neighbours_route entry;

	routing_note_links(dp, found);
	if (!least && s->forward != LB_FORWARD_NAT)
		return;
	if (neighbours_match(dp->neighbours, to, found->source, &entry))
		return;
	routing_note_links(dp, &entry);
	route->asks |= entry.path_count > 1 && (dp->maps.tables.director.director->routing & LB_ROUTING_HASH);
	if (s->forward == LB_FORWARD_NAT)
		route->prefix = entry.prefix > least ? entry.prefix : least;
}

static bool is_running(struct dataplane *dp, uint32_t ifindex)
{
	const struct server_hop *hop = ifindex ? find_link(dp, ifindex) : NULL;

	return hop && hop->link.is_running;
}

/* Whether the error of a lookup is the kernel's answer that there is no route. */
static bool means_no_route(int err)
{
	return err == -ENETUNREACH || err == -EHOSTUNREACH || err == -EINVAL || err == -EACCES;
}

static bool can_forward_by(const struct lb_server *s, const struct neighbours_route *found)
{
	if (found->local || found->encapsulates || !ip_address_is_set(found->source))
		return false;
	return s->forward != LB_FORWARD_DR || !ip_address_is_set(found->gateway);
}

/* hop NULL: the route has no fixed next hop. */
static bool is_reachable(const struct director_route *route, const struct server_hop *hop)
{
	if (!route->ifindex)
		return false;
	if (!hop)
		return true;
	return hop->link.is_running && (hop->is_resolved || hop->link.raw);
}

/* For the socket hooks (bpf/socket_ports.h). In a full list it replaces any other, until that is noted again. */
static void note_source(const struct lb_director_tables *t, struct ip_address source)
{
	uint32_t *listed_be = t->state->node_ports.sources_be, source_be = ip_address_to4(source).s_addr, at = 0;

	if (ip_address_is6(source))
		source_be = lb_conn_name(t->director, address6_pack(&source.in6));
	for (; at < LB_ROUTE_SOURCES && listed_be[at]; at++)
		if (listed_be[at] == source_be)
			return;
	if (at == LB_ROUTE_SOURCES)
		at = (uint32_t)(dp_now_ms() % LB_ROUTE_SOURCES);
	LB_SET(listed_be[at], source_be);
}

/*
 * A network manager that reloads removes a link's routes for a moment. Without them the node would refuse clients, and forget their
 * affinity. So with has_grace a server keeps its last next hop, although it counts as unreachable.
 */
static void follow_route(struct dataplane *dp, uint32_t id, bool has_grace)
{
	const struct lb_director_tables *t = &dp->maps.tables.director;
	struct lb_server *s = &t->servers[id];
	const struct ip_address to = ip_address_of6(director_server_address(s));
	struct director_route route = {0};
	struct server_hop *hop = NULL;
	struct neighbours_route found;
	const int err = find_route(dp, s, to, &found);
	const bool on_link = !ip_address_is_set(found.gateway);
	const bool has_source = ip_address_is_set(found.source) || s->forward == LB_FORWARD_NAT; /* nat keeps the client's */
	bool only_asks, has_vanished;

	if (err && !means_no_route(err))
		return; /* no answer, so the last one stands */
	route.asks = s->forward != LB_FORWARD_LOCAL && depends_on_packet(dp, s, to, &found);
	only_asks = err && route.asks && has_source; /* a packet may have a route although this lookup has none */
	if (s->forward == LB_FORWARD_LOCAL || only_asks) {
		route.ifindex = dp->uplink.ifindex;
		route.mtu = UINT16_MAX;
	} else if (!err && can_forward_by(s, &found)) {
		hop = find_hop(dp, found.ifindex, on_link ? to : found.gateway);
		if (!hop)
			return;
		follow_entry(dp, s, to, &found, &route);
		note_source(t, found.source);
		route.ifindex = found.ifindex;
		route.source_be = ip_address_to4(found.source).s_addr;
		route.mtu = mtu_of(hop, &found, ip_address_is6(to));
		if (!route.asks) {
			route.gateway_be = ip_address_to4(hop->address).s_addr;
			if (hop->is_resolved && found.ifindex == dp->uplink.ifindex)
				route.mac = hop->mac;
		}
		route.asks |= ip_address_is6(hop->address) != ip_address_is6(to);
		if (ip_address_is6(to) && t->ipv6.servers)
			director_set_route6(&t->ipv6.servers[id], &hop->address.in6, &found.source.in6);
	}
	has_vanished = !route.ifindex && (!err || err == -ENETUNREACH);
	if (has_grace && has_vanished && is_running(dp, s->ifindex))
		dp->servers.routes.awaits_route = true;
	else
		director_set_route(s, &route);
	set_bit(dp->servers.routes.unreachable, id, !is_reachable(&route, hop));
}

void server_routes_add(struct dataplane *dp, uint32_t id)
{
	follow_route(dp, id, false);
}

static void read_routing(struct dataplane *dp)
{
	struct lb_director *director = dp->maps.tables.director.director;
	const bool hashes =
	    sysctls_read("ipv4/fib_multipath_hash_policy") > 0 || sysctls_read("ipv6/fib_multipath_hash_policy") > 0;
	const uint16_t routing = dp->routing.rules | (hashes ? LB_ROUTING_HASH : 0);

	if (director->routing != routing)
		LB_SET(director->routing, routing);
	dp->servers.routes.hop = (struct server_hop){0};
}

static uint64_t digest_sources(const struct dataplane *dp, const struct dp_mesh *mesh)
{
	uint64_t digest = dp->uplink.ifindex + ring_name(mesh->substitutes, mesh->substitute_count * sizeof(*mesh->substitutes));

	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (s->source_count || s->source6_count)
			digest += ring_name(s->name, strlen(s->name)) ^
				  ring_name(s->sources_be, s->source_count * sizeof(*s->sources_be)) ^
				  ring_name(s->sources6, s->source6_count * sizeof(*s->sources6));
	return digest;
}

int server_routes_begin(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct server_routes *r = &dp->servers.routes;
	const uint64_t sources = digest_sources(dp, mesh);
	struct dp_substitute *copy = reallocarray(r->substitutes, mesh->substitute_count + 1, sizeof(*copy));

	if (!copy)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->substitute_count; i++)
		copy[i] = mesh->substitutes[i];
	r->substitutes = copy;
	r->substitute_count = mesh->substitute_count;
	r->stale |= r->sources != sources;
	r->sources = sources;
	read_routing(dp);
	return 0;
}

static void note_usable(struct dataplane *dp, uint32_t id)
{
	const struct lb_server *s = &dp->maps.tables.director.servers[id];
	struct server_routes *r = &dp->servers.routes;
	const bool is_up = s->state == LB_SERVER_ACTIVE || s->state == LB_SERVER_DRAIN;

	if (is_up && !(r->unreachable[id / 64] >> id % 64 & 1))
		set_bit(r->usable_pools, s->pool, true);
}

void server_routes_end(struct dataplane *dp)
{
	memset(dp->servers.routes.usable_pools, 0, sizeof(dp->servers.routes.usable_pools));
	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++)
		note_usable(dp, id);
}

void server_routes_end_pool(struct dataplane *dp, uint32_t pool)
{
	const struct lb_director_tables *t = &dp->maps.tables.director;

	set_bit(dp->servers.routes.usable_pools, pool, false);
	for (uint32_t i = 0; i < lb_run_count(t->pools[pool].members); i++)
		note_usable(dp, t->cells[lb_run_first(t->pools[pool].members) + i]);
}

void server_routes_work(struct dataplane *dp, bool heard)
{
	struct server_routes *r = &dp->servers.routes;
	const uint64_t now_ms = dp_now_ms(), used_ns = dp_clock_ns(CLOCK_THREAD_CPUTIME_ID);
	uint32_t id, done = 0;

	r->stale |= heard || r->awaits_route;
	if (now_ms < r->rested_ms)
		return;
	if (!r->stale && !r->next_id && now_ms - r->routed_ms < REFRESH_MS)
		return;
	if (!r->awaits_route)
		r->grace_ends_ms = now_ms + GRACE_MS;
	r->awaits_route = false;
	read_routing(dp);
	if (r->stale || !r->next_id)
		r->next_id = 1;
	for (id = r->next_id; id < LB_SERVERS_MAX; id++) {
		if (!r->stale && done >= REFRESH_BATCH)
			break;
		if (dp->maps.tables.director.servers[id].state == LB_SERVER_FREE)
			continue;
		follow_route(dp, id, now_ms < r->grace_ends_ms);
		done++;
	}
	r->next_id = id % LB_SERVERS_MAX;
	server_routes_end(dp);
	r->stale = false;
	r->routed_ms = now_ms;
	r->rested_ms = now_ms + (dp_clock_ns(CLOCK_THREAD_CPUTIME_ID) - used_ns) / 1000000 * REST_FACTOR;
}
