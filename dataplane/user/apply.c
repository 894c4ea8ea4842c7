// SPDX-License-Identifier: BSD-2-Clause
/* From a mesh and the caller's routes to tables. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/kernel/apply/services.h"
#include "dataplane/mesh_parts.h"
#include "dataplane/user/driver.h"
#include "dataplane/user/rcu.h"
#include "lbtables/packet/lb_tunnel6.h"
#include "lbtables/rules/ring.h"

enum {
	TICKS_PER_MINUTE = 56,
	/* Linux's default range. fullnat stays below it, because a kernel may share the node's address. */
	LOCAL_PORT_FIRST = 32768,
	LOCAL_PORT_LAST = 60999,
};

#define KERNEL_MODE "or let the kernel forward (FAIRLEAD_MODE_AUTO)"

static bool has_source(const struct user *u, bool ipv6)
{
	return ipv6 ? !IN6_IS_ADDR_UNSPECIFIED(&u->options.source6) : u->options.source.s_addr != 0;
}

static int check_server(const struct user *u, const struct dp_service *s, const struct director_server *server, struct error *error)
{
	const bool ipv6 = !server->addr_be;
	const bool needs_source = server->forward >= LB_FORWARD_IPIP ||
				  (server->forward == LB_FORWARD_FULLNAT && !(ipv6 ? s->source6_count : s->source_count));

	if (server->forward == LB_FORWARD_LOCAL)
		return error_set(error, -EOPNOTSUPP,
				 "service %s: a server is this node itself, and in process no frame is delivered locally; run the "
				 "server on another machine, " KERNEL_MODE,
				 s->name);
	if (needs_source && !has_source(u, ipv6))
		return error_set(error, -EADDRNOTAVAIL,
				 "service %s: the node has no %s address from which to reach its servers; "
				 "add one to options.addresses",
				 s->name, ipv6 ? "IPv6" : "IPv4");
	return 0;
}

static int check_service(const struct user *u, const struct dp_mesh *mesh, const struct dp_service *s, struct error *error)
{
	const uint32_t least_mtu = LB_MTU6_MIN + (s->backend_count ? LB_OUTER_LEN : 0U);
	int err = 0;

	if (s->balancing.announce)
		return error_set(error, -EOPNOTSUPP,
				 "service %s: in process no address is announced; remove the option announce "
				 "and answer ARP or speak BGP yourself, " KERNEL_MODE,
				 s->name);
	if (director_log(&s->server_options))
		return error_set(error, -EOPNOTSUPP,
				 "service %s: in process there is no connection log; remove the option log "
				 "and use fairlead_flow_events_take(), " KERNEL_MODE,
				 s->name);
	if ((mesh_parts_families(mesh, s) & BALANCING_IPV6) && u->options.mtu < least_mtu)
		return error_set(error, -EINVAL, "service %s is published in IPv6, for which options.mtu must be at least %u",
				 s->name, least_mtu);
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].local)
			return error_set(error, -EOPNOTSUPP,
					 "service %s: a backend is a namespace on this node, and in process no frame is delivered "
					 "locally; list it as a server or run it on another node, " KERNEL_MODE,
					 s->name);
	for (uint32_t i = 0; i < s->server_count && !err; i++)
		err = check_server(u, s, &s->servers[i], error);
	return err;
}

int user_check(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	const struct user *u = user_of(dp);
	int err = 0;

	if (lb_is_vtep_alias(mesh->vtep.s_addr))
		return error_set(error, -EOPNOTSUPP,
				 "in process the tunnel runs only over IPv4; give the nodes IPv4 vteps, " KERNEL_MODE);
	if (mesh->floating_count)
		return error_set(
		    error, -EOPNOTSUPP,
		    "settings.floating: in process no address is announced; use vips and answer ARP yourself, " KERNEL_MODE);
	if (mesh->overlay || mesh->encryption || mesh->task_count)
		return error_set(error, -EOPNOTSUPP,
				 "in process there are no tasks, overlay networks or encryption; remove them, " KERNEL_MODE);
	for (uint32_t i = 0; i < mesh->service_count && !err; i++)
		err = check_service(u, mesh, &mesh->services[i], error);
	return err ? err : mesh_parts_check_servers(mesh, error);
}

/* NULL: the route has none. */
static const uint8_t *mac_of(const uint64_t *route)
{
	return *route & ROUTE_HAS_MAC ? (const uint8_t *)route : NULL;
}

static int route_peer(struct user *u, const struct user_peer *peer)
{
	const struct route_key key = route_key_of4(peer->vtep_be);
	const uint64_t route = routes_find(&u->routes, &key);
	const int err = tables_set_next_hop(u->tables, peer->vtep_be, mac_of(&route), u->options.mac);

	tables_set_mtu(u->tables, peer->vtep_be, peer->mtu);
	return err;
}

static struct route_key key_of(const struct lb_server *server)
{
	return lb_server_is_ipv6(server) ? route_key_of6(server->addr6) : route_key_of4(server->addr_be);
}

static void route_server(struct user *u, uint32_t id)
{
	struct lb_server *server = &u->layout.director.servers[id];
	const struct route_key key = key_of(server);
	const uint64_t route = routes_find(&u->routes, &key);
	/* dr leaves the frontend's address in the packet, so a router would send it back. */
	const bool usable = server->forward != LB_FORWARD_DR || (route & ROUTE_TO_HOST);

	if (key.ipv6)
		director_set_route6(&u->layout.director.ipv6.servers[id], &in6addr_any, &u->options.source6);
	director_set_route(server, &(struct director_route){.ifindex = USER_IFINDEX,
							    .source_be = key.ipv6 ? 0 : u->options.source.s_addr,
							    .mtu = u->options.mtu,
							    .prefix = server->forward == LB_FORWARD_NAT && has_source(u, key.ipv6)
									  ? director_subnet_guess(key.ipv6)
									  : 0,
							    .mac = usable ? mac_of(&route) : NULL});
}

int user_set_route(struct dataplane *dp, const struct route_key *prefix, enum user_route kind, const uint8_t *mac)
{
	struct user *u = user_of(dp);
	const uint64_t route = ROUTE_EXISTS | (prefix->length == ROUTE_BITS ? ROUTE_TO_HOST : 0) |
			       (kind == USER_ROUTE_BY_MAC ? ROUTE_HAS_MAC | lb_load_mac(mac) : 0);
	int err = routes_set(&u->routes, prefix, kind == USER_ROUTE_NONE ? 0 : route, user_grace, u);

	for (uint32_t i = 0; i < u->peer_count && !err; i++) {
		const struct route_key peer = route_key_of4(u->peers[i].vtep_be);

		if (route_covers(prefix, &peer))
			err = route_peer(u, &u->peers[i]);
	}
	for (uint32_t id = 1; u->directs && id < LB_SERVERS_MAX && !err; id++) {
		const struct lb_server *server = &u->layout.director.servers[id];

		if (server->state != LB_SERVER_FREE && route_covers(prefix, (const struct route_key[]){key_of(server)}))
			route_server(u, id);
	}
	return err;
}

static uint16_t path_mtu(const struct user *u, uint32_t peer_mtu)
{
	if (!peer_mtu || peer_mtu >= u->options.mtu)
		return UINT16_MAX;
	return (uint16_t)(peer_mtu < LB_MTU_MIN + LB_OUTER_LEN ? LB_MTU_MIN : peer_mtu - LB_OUTER_LEN);
}

/* This driver sends no probes, so it takes a node that is marked down for silent too. */
static int set_peers(struct user *u, const struct dp_mesh *mesh)
{
	struct user_peer *peers = calloc(mesh->peer_count + 1, sizeof(*peers));
	struct tables_node *nodes = calloc(mesh->peer_count + 1, sizeof(*nodes));
	int err = peers && nodes ? 0 : -ENOMEM;

	for (uint32_t i = 0; i < mesh->peer_count && !err; i++) {
		peers[i] = (struct user_peer){mesh->peers[i].s_addr, path_mtu(u, mesh->peer_mtus ? mesh->peer_mtus[i] : 0)};
		nodes[i] = (struct tables_node){peers[i].vtep_be,
						mesh->peers_down && mesh->peers_down[i] ? LB_NODE_DOWN | LB_NODE_SILENT : 0};
		err = route_peer(u, &peers[i]);
	}
	if (!err)
		err = tables_set_nodes(u->tables, nodes, mesh->peer_count);
	free(nodes);
	free(err ? peers : u->peers);
	if (!err) {
		u->peers = peers;
		u->peer_count = mesh->peer_count;
	}
	return err;
}

static uint64_t digest_with(uint64_t digest, const void *items, size_t count, size_t size)
{
	return ring_name((uint64_t[]){digest, count ? ring_name(items, count * size) : 0}, sizeof(uint64_t[2])) | 1;
}
#define DIGEST_WITH(digest, items, count) digest_with(digest, items, count, sizeof(*(items)))

/* The IPv6 addresses and the vias. */
static int set_ways_in(struct user *u, const struct dp_mesh *mesh, struct error *error)
{
	uint64_t digest = DIGEST_WITH(mesh->vtep.s_addr, mesh->addresses, mesh->address_count);

	digest = DIGEST_WITH(digest, mesh->vias, mesh->via_count);
	digest = DIGEST_WITH(digest, mesh->vias6, mesh->via6_count);
	digest = DIGEST_WITH(digest, mesh->peers, mesh->peer_count);
	if (mesh->rules)
		digest = DIGEST_WITH(digest, mesh->rules->rules, mesh->rules->count);
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		digest = DIGEST_WITH(digest, s->balancing.addresses6, s->balancing.address6_count);
		for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++)
			digest = DIGEST_WITH(digest, p->at6, p->at6_count);
	}
	if (digest == u->written.ways_in)
		return 0;
	u->written.ways_in = digest;
	return mesh_parts_set_ways_in(u->tables, mesh, error);
}

static uint64_t pool_digest(const struct dp_service *s)
{
	uint64_t digest = DIGEST_WITH(s->ring_size, &s->balancing, 1);

	digest = DIGEST_WITH(digest, &s->server_options, 1);
	digest = DIGEST_WITH(digest, s->servers, s->server_count);
	digest = DIGEST_WITH(digest, s->sources_be, s->source_count);
	return DIGEST_WITH(digest, s->sources6, s->source6_count);
}

static void remove_other_pools(struct user *u)
{
	const uint64_t digest = DIGEST_WITH(0, &u->kept_pools, 1);

	if (digest == u->written.kept_pools)
		return;
	u->written.kept_pools = digest;
	director_keep(&u->layout.director, u->kept_pools);
	for (uint32_t pool = 0; pool < LB_POOLS_MAX; pool++)
		if (!(u->kept_pools[pool / 64] >> (pool % 64) & 1))
			u->written.pools[pool] = 0;
}

void user_server_added(void *user, uint32_t id)
{
	user_counters_clear_server(user, id);
	route_server(user, id);
}

static int pool_of(void *user, const struct dp_service *service, struct error *error)
{
	struct user *u = user;
	const uint64_t digest = pool_digest(service);
	int pool;

	if (!u->directs || !mesh_parts_needs_pool(&u->layout.director, service))
		return 0;
	pool = (int)director_find(&u->layout.director, ring_name(service->name, strlen(service->name)));
	if (!pool || u->written.pools[pool] != digest)
		pool = mesh_parts_set_pool(&u->layout.director, service, user_server_added, u, error);
	if (pool > 0) {
		u->written.pools[pool] = digest;
		u->kept_pools[pool / 64] |= 1ULL << (pool % 64);
	}
	return pool;
}

bool user_set_servers(struct dataplane *dp, const struct dp_service *services, uint32_t count)
{
	struct user *u = user_of(dp);
	bool is_set = true;

	if (u->collected)
		user_grace(u);
	u->collected = false;
	for (uint32_t i = 0; is_set && i < count; i++)
		is_set = pool_of(u, &services[i], NULL) > 0;
	tables_reclaim(u->tables);
	return is_set;
}

static int set_director(struct user *u, const struct dp_mesh *mesh)
{
	struct director_config config = {.tcp_timeout_s = mesh->tcp_timeout_s,
					 .udp_timeout_s = mesh->udp_timeout_s,
					 .local_first = LOCAL_PORT_FIRST,
					 .local_last = LOCAL_PORT_LAST};
	struct lb_director_tables in_use = u->layout.director;
	bool directs = u->directs;
	int err;

	for (uint32_t i = 0; i < mesh->service_count; i++)
		directs |= mesh->services[i].server_count != 0;
	memcpy(config.mac, u->options.mac, sizeof(config.mac));
	memset(u->kept_pools, 0, sizeof(u->kept_pools));
	in_use.groups = u->groups;
	err = directs ? director_set_config(&in_use, &config) : 0;
	if (!err)
		u->directs = directs;
	return err;
}

/* All that comes before the services. */
static int set_node(struct user *u, const struct dp_mesh *mesh, struct error *error)
{
	struct lb_config config;
	int err;

	mesh_parts_config(mesh, u->options.mtu, TICKS_PER_MINUTE, &config);
	config.uplink_ifindex = USER_IFINDEX;
	err = tables_set_config(u->tables, &config);
	if (!err)
		err = set_director(u, mesh);
	user_publish(u);
	if (!err)
		err = seen_begin(&u->seen, &config, mesh->service_count);
	if (!err)
		err = set_ways_in(u, mesh, error);
	if (!err)
		err = compiled_begin(&u->compiled, u->tables, mesh);
	return err ? err : set_peers(u, mesh);
}

int user_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied, struct error *error)
{
	struct user *u = user_of(dp);
	const struct services_writer writer = {.tables = u->tables,
					       .layout = &u->layout,
					       .seen = &u->seen,
					       .compiled = &u->compiled,
					       .published = &u->written.frontends,
					       .pool_of = pool_of,
					       .driver = u};
	struct dp_applied done = {0};
	int err = user_check(dp, mesh, error);

	if (err)
		return err;
	if (u->collected)
		user_grace(u);
	u->collected = false;
	if (mesh->makes_room)
		memset(&u->written, 0, sizeof(u->written));
	error_set(error, 0, "out of memory or room in the tables");
	err = set_node(u, mesh, error);
	if (!err)
		err = services_set(&writer, mesh, &done, error);
	if (!err && u->directs)
		remove_other_pools(u);
	tables_reclaim(u->tables); /* and no burst uses the old state once this returns */
	if (err) {
		memset(&u->written, 0, sizeof(u->written));
		seen_fail(&u->seen);
		compiled_fail(&u->compiled);
		if (error)
			error->code = err;
		return err;
	}
	seen_end(&u->seen);
	*applied = done;
	return 0;
}
