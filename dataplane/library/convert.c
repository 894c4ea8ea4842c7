// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/convert.h"

#include <errno.h>
#include <string.h>

#include "dataplane/library/failover.h"
#include "dataplane/library/kept_ports.h"
#include "lbtables/rules/server_options.h"

#define DUMMY_ADDRESS 0xc0000008U /* 192.0.0.8, RFC 7600 */

/* A node answers at its addresses and at the virtual IPs. */
static void add_node(const struct mesh *mesh, const struct static_node *node, struct dp_plan *plan)
{
	const bool is_self = node == &mesh->nodes[mesh->self];

	for (uint32_t i = 0; i < node->address_count + mesh->vip_count; i++) {
		const struct in_addr address = i < node->address_count ? node->addresses[i] : mesh->vips[i - node->address_count];

		if (is_self)
			dp_plan_add_address(plan, address);
		else
			dp_plan_add_via(plan, address, node->vtep);
	}
	dp_plan_add_vias6(plan, node->addresses6.at, node->addresses6.count, node->vtep);
	dp_plan_add_vias6(plan, mesh->vips6.at, mesh->vips6.count, node->vtep);
	if (!IN6_IS_ADDR_UNSPECIFIED(&node->vtep6))
		plan->vteps6[plan->dp.vtep6_count++] = node->vtep6;
	if (is_self)
		plan->dp.drained = node->drained || node->down;
	else
		dp_plan_add_peer(plan, node->vtep, node->mtu, node->down);
}

/* Without "nodes": the addresses of the file and of the machine. The driver adds those that it announces. */
static void add_lone_node(const struct mesh *mesh, const struct host *host, struct dp_plan *plan)
{
	plan->dp.follows_addresses = true;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (s->balancing.announce)
			continue;
		for (uint32_t i = 0; i < s->balancing.address_count; i++)
			dp_plan_add_address(plan, (struct in_addr){s->balancing.addresses_be[i]});
		dp_plan_add_vias6(plan, s->balancing.addresses6, s->balancing.address6_count, plan->dp.vtep);
	}
	for (uint32_t i = 0; i < mesh->vip_count; i++)
		dp_plan_add_address(plan, mesh->vips[i]);
	for (uint32_t i = 0; i < host->address_count; i++)
		dp_plan_add_address(plan, host->addresses[i]);
	dp_plan_add_vias6(plan, mesh->vips6.at, mesh->vips6.count, plan->dp.vtep);
	dp_plan_add_vias6(plan, host->addresses6.at, host->addresses6.count, plan->dp.vtep);
}

struct in_addr static_lone_vtep(const struct host *host)
{
	return host->primary.s_addr ? host->primary : (struct in_addr){htonl(DUMMY_ADDRESS)};
}

struct in_addr static_vtep(const struct mesh *mesh, const struct host *host)
{
	return mesh->node_count ? mesh->nodes[mesh->self].vtep : static_lone_vtep(host);
}

bool static_is_own(const struct host *host, struct ip_address address)
{
	return mesh_either_has(host->addresses, host->address_count, &host->addresses6, address);
}

struct ip_address static_server_address(const struct host *host, const struct static_backend *server)
{
	if (!ip_address_is_loopback(server->address))
		return server->address;
	return ip_address_is6(server->address) ? ip_address_of6(host->primary6) : ip_address_of4(host->primary);
}

uint8_t static_server_forward(const struct host *host, const struct static_backend *server)
{
	const struct ip_address of_uplink = host->of_uplink[ip_address_is6(server->address)];

	/* Another way of forwarding would make it a new server, and end its UDP flows whenever a network manager reloads. */
	if (ip_address_is_set(of_uplink) && ip_address_equals(of_uplink, server->address))
		return LB_FORWARD_LOCAL;
	return ip_address_is_loopback(server->address) || static_is_own(host, server->address) ? LB_FORWARD_LOCAL : server->forward;
}

enum sharing { NOT_SHARED, MAY_FLOAT, ON_SERVERS };

static enum sharing sharing_of(const struct mesh *mesh, struct ip_address address)
{
	const bool is_vip = mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, address);
	enum sharing sharing = is_vip ? MAY_FLOAT : NOT_SHARED;

	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (!(s->balancing.address_count || s->balancing.address6_count ? static_names_address(s, address) : is_vip))
			continue;
		sharing = MAY_FLOAT;
		for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++)
			if (s->backends[i].forward >= LB_FORWARD_DR)
				return ON_SERVERS;
	}
	return sharing;
}

static int common_bits(struct ip_address a, struct ip_address b)
{
	for (int i = 0; i < 4; i++)
		if (a.in6.s6_addr32[i] != b.in6.s6_addr32[i])
			return 32 * i + __builtin_clz(ntohl(a.in6.s6_addr32[i] ^ b.in6.s6_addr32[i]));
	return 128;
}

static struct ip_address own_address(const struct host *host, uint32_t index)
{
	return index < host->address_count ? ip_address_of4(host->addresses[index])
					   : ip_address_of6(host->addresses6.at[index - host->address_count]);
}

/*
 * A server that has the address too cannot answer it, so the nearest other one must do. IPv6 prefers a subnet's newest address,
 * which keepalived may take away again, so another one of that subnet is better.
 */
void static_add_substitutes(const struct mesh *mesh, const struct host *host, struct dp_plan *plan)
{
	const uint32_t count = mesh_has_servers(mesh) ? host->address_count + host->addresses6.count : 0;
	struct dp_substitute *all = dp_plan_take(plan, count, sizeof(*all));
	enum sharing *sharing = dp_plan_take(plan, count, sizeof(*sharing));

	plan->dp.substitutes = all;
	for (uint32_t i = 0; sharing && i < count; i++)
		sharing[i] = sharing_of(mesh, own_address(host, i));
	for (uint32_t i = 0; all && sharing && i < count; i++) {
		struct dp_substitute found = {.shared = own_address(host, i)};
		const int subnet_bits = ip_address_is6(found.shared) ? 64 : 128;
		int least = sharing[i] == ON_SERVERS ? 0 : subnet_bits;

		for (uint32_t other = 0; other < count; other++) {
			if (sharing[other] < sharing[i] && (other < host->address_count) == (i < host->address_count) &&
			    common_bits(found.shared, own_address(host, other)) >= least) {
				found.own = own_address(host, other);
				least = common_bits(found.shared, found.own) + 1;
			}
		}
		if (ip_address_is_set(found.own))
			all[plan->dp.substitute_count++] = found;
	}
}

/* A node that finds itself among the dr or tunnel servers must assume that the others run the same file. */
static void mark_directors(const struct mesh *mesh, const struct static_service *from, struct director_server *servers)
{
	bool is_server = false;

	for (uint32_t i = 0; i < from->backend_count; i++) {
		const struct static_backend *b = &from->backends[i];

		servers[i].is_director = b->forward >= LB_FORWARD_DR && !(b->backup && ip_address_is_loopback(b->address));
		is_server |= servers[i].is_director && servers[i].forward == LB_FORWARD_LOCAL;
	}
	for (uint32_t i = 0; i < from->backend_count && !is_server; i++)
		servers[i].is_director = servers[i].is_director && static_node_at(mesh, from->backends[i].address);
}

static uint8_t server_state(const struct static_service *service, const struct static_backend *b)
{
	static const uint8_t states[] = {[DP_ACTIVE] = LB_SERVER_ACTIVE, [DP_DRAIN] = LB_SERVER_DRAIN, [DP_DOWN] = LB_SERVER_DOWN};

	if (!b->failed)
		return states[b->state];
	if (b->is_closed && b->state == DP_ACTIVE && b->weight && b->forward < LB_FORWARD_DR)
		return LB_SERVER_CLOSED;
	return b->is_pending ? LB_SERVER_FAILED : director_failed_state(&service->server_options);
}

static struct director_server server_of(const struct host *host, const struct static_service *service, const struct static_backend *b)
{
	const uint8_t forward = static_server_forward(host, b);

	return (struct director_server){
	    .addr_be = ip_address_to4(static_server_address(host, b)).s_addr,
	    .address6 = ip_address_to6(static_server_address(host, b)),
	    .port_be = htons(b->port),
	    .tunnel_port_be = forward == LB_FORWARD_GUE ? htons(mesh_gue_port(service)) : 0,
	    .max_connections = b->max_connections,
	    .weight = b->weight,
	    .forward = forward,
	    .state = server_state(service, b),
	    .backup = b->backup,
	    .rank = b->rank,
	};
}

/* Replies to another node's source, or to one that the node lacks at the moment, would go elsewhere. */
static bool takes_source(const struct mesh *mesh, const struct host *host, const struct static_service *service,
			 struct ip_address source, struct dp_mesh *dp)
{
	const struct in_addr home = failover_home(mesh, source);

	if (!failover_moves_source(mesh, service, source))
		return host->unknown || static_is_own(host, source);
	dp->ties_addresses |= !home.s_addr;
	return !home.s_addr || home.s_addr == dp->vtep.s_addr;
}

/* Does the source move together with an address of the other family? */
static bool ties_families(const struct mesh *mesh, const struct static_service *service, struct ip_address source)
{
	const struct balancing *balancing = &service->balancing;

	if (balancing->announce != BALANCING_ANNOUNCE_ARP || !failover_floats(mesh, source) || failover_home(mesh, source).s_addr)
		return false;
	return ip_address_is6(source) ? balancing->address_count : balancing->address6_count;
}

static void add_floating(const struct mesh *mesh, struct dp_plan *plan)
{
	struct dp_floating *all = dp_plan_take(plan, mesh->floating_count, sizeof(*all));

	plan->dp.floating = all;
	for (uint32_t i = 0; all && i < mesh->floating_count; i++) {
		all[plan->dp.floating_count++] = (struct dp_floating){mesh->floating[i], failover_home(mesh, mesh->floating[i])};
		plan->dp.ties_addresses |= !all[i].home.s_addr;
	}
}

static void add_fixed(const struct mesh *mesh, const struct host *host, struct dp_plan *plan)
{
	const uint32_t count = failover_sync_port(mesh) ? host->address_count + host->addresses6.count : 0;
	struct ip_address *all = dp_plan_take(plan, count, sizeof(*all));

	plan->dp.fixed = all;
	for (uint32_t i = 0; all && i < count; i++) {
		const struct ip_address address = own_address(host, i);
		const bool is_vip = mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, address);

		if (!is_vip && !failover_floats(mesh, address))
			all[plan->dp.fixed_count++] = address;
	}
}

uint32_t static_service_cells(const struct static_service *s, uint32_t server_count)
{
	const struct director_service pool = {.server_count = server_count, .ring_size = s->ring_size, .balancing = s->balancing};

	return director_cells(&pool);
}

/* Only a rehearsal meets a name, and counts it as one server. No real one has such an address (RFC 1112, RFC 6666). */
static void stand_in_for_name(bool is_ipv6, uint32_t index, struct director_server *server)
{
	const uint32_t reserved_be = htonl(0xf0000001 + index);

	server->state = LB_SERVER_DOWN;
	if (is_ipv6)
		server->address6 = (struct in6_addr){.s6_addr32 = {htonl(0x01000000), 0, 0, reserved_be}};
	else
		server->addr_be = reserved_be;
}

static void add_moving_sources(const struct mesh *mesh, const struct static_service *from, struct dp_service *to,
			       struct dp_plan *plan)
{
	struct dp_moving_source *sources = dp_plan_take(plan, from->source_count, sizeof(*sources));
	const bool has_shares = failover_port_share(mesh, from);

	to->moving_sources = sources;
	for (const struct ip_address *a = from->sources; sources && a < from->sources + from->source_count; a++) {
		const struct in_addr home = failover_home(mesh, *a);

		if (has_shares)
			sources[to->moving_source_count++] = (struct dp_moving_source){*a, DP_PORTS_SHARED};
		else if (home.s_addr == plan->dp.vtep.s_addr)
			sources[to->moving_source_count++] = (struct dp_moving_source){*a, DP_PORTS_OWN};
		else if (home.s_addr)
			sources[to->moving_source_count++] = (struct dp_moving_source){*a, DP_PORTS_OF_PEER};
	}
}

static void add_servers(const struct mesh *mesh, const struct host *host, const struct static_service *from, struct dp_service *to,
			struct dp_plan *plan)
{
	struct director_server *servers = dp_plan_take(plan, from->backend_count, sizeof(*servers));
	uint32_t *sources_be = from->source_count ? dp_plan_take(plan, from->source_count, sizeof(*sources_be)) : NULL;
	struct in6_addr *sources6 = from->source_count ? dp_plan_take(plan, from->source_count, sizeof(*sources6)) : NULL;

	to->servers = servers;
	to->sources_be = sources_be;
	to->sources6 = sources6;
	to->server_options = from->server_options;
	to->server_options.flags |= failover_port_share(mesh, from);
	if (from->server_options.flags & SERVER_OPTION_NO_REPLY)
		to->server_options.flags |= LB_POOL_NO_REPLY;
	if (from->source_count && failover_sync_port(mesh))
		add_moving_sources(mesh, from, to, plan);
	to->idle_directors = failover_idle_peers(mesh, from);
	for (uint32_t i = 0; servers && i < from->backend_count; i++)
		servers[i] = server_of(host, from, &from->backends[i]);
	if (servers)
		mark_directors(mesh, from, servers);
	for (uint32_t i = 0; servers && i < from->backend_count; i++)
		if (mesh_is_name(&from->backends[i]))
			stand_in_for_name(mesh_names_are_ipv6(mesh, from), i, &servers[i]);
	if (servers)
		to->server_count = from->backend_count;
	for (const struct ip_address *a = from->sources; sources_be && sources6 && a < from->sources + from->source_count; a++) {
		if (!takes_source(mesh, host, from, *a, &plan->dp))
			continue;
		if (ties_families(mesh, from, *a)) {
			plan->dp.ties_families = true;
			plan->dp.announces_ipv6_first |= !ip_address_is6(*a);
		}
		if (ip_address_is6(*a))
			sources6[to->source6_count++] = a->in6;
		else
			sources_be[to->source_count++] = ip_address_to4(*a).s_addr;
	}
}

static struct dp_backend backend_of(const struct mesh *mesh, const struct static_backend *b)
{
	struct dp_backend out = {
	    .address = ip_address_to4(b->address),
	    .weight = b->weight,
	    .state = mesh_backend_state(mesh, b),
	    .vtep = mesh->nodes[b->node].vtep,
	    .local = b->node == mesh->self,
	    .interface = b->interface,
	    .gateway = b->gateway,
	    .address6 = b->address6,
	};

	memcpy(out.mac, b->mac, sizeof(out.mac));
	return out;
}

/* The directors announce the service, and judge its servers. */
static void make_reply_only(struct dp_service *s)
{
	s->is_reply_only = true;
	s->port_count = 0;
	s->balancing.announce = BALANCING_ANNOUNCE_NONE;
	s->balancing.eject_after = s->balancing.eject_s = 0;
	s->balancing.slow_start_s = 0;
	s->server_options.flags &= ~(uint32_t)LB_POOL_RESETS;
}

void static_add_service(const struct mesh *mesh, const struct host *host, const struct static_service *from, struct dp_plan *plan)
{
	const uint32_t count = from->has_servers ? 0 : from->backend_count;
	struct dp_backend *backends = dp_plan_take(plan, count, sizeof(*backends));
	struct dp_service *to = &plan->services[plan->dp.service_count++];

	*to = (struct dp_service){
	    .name = from->name,
	    .ports = from->ports,
	    .port_count = from->port_count,
	    .backends = backends,
	    .backend_count = count,
	    .allowed = from->denied_count ? from->admitted : from->allowed,
	    .allowed_count = from->denied_count ? from->admitted_count : from->allowed_count,
	    .balancing = from->balancing,
	    .ring_size = from->ring_size,
	};
	for (uint32_t i = 0; backends && i < count; i++)
		backends[i] = backend_of(mesh, &from->backends[i]);
	if (from->has_servers)
		add_servers(mesh, host, from, to, plan);
	if (from->is_reply_only)
		make_reply_only(to);
}

/* A key without nodes means that other balancers run the same file. */
static void add_gap(const struct mesh *mesh, struct dp_mesh *dp)
{
	dp->has_successors = mesh->has_key && mesh->node_count != 1;
	for (uint32_t i = 0; i < mesh->service_count && !dp->gap.cause; i++) {
		dp->gap.service = mesh->services[i].name;
		dp->gap.cause = failover_gap(mesh, &mesh->services[i]);
	}
}

void static_add_services(const struct mesh *mesh, const struct host *host, struct dp_plan *plan)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		static_add_service(mesh, host, &mesh->services[i], plan);
	static_add_substitutes(mesh, host, plan);
	add_floating(mesh, plan);
	add_fixed(mesh, host, plan);
	plan->dp.sync_port = failover_sync_port(mesh);
	memcpy(plan->dp.sync_key, mesh->sync_key, sizeof(plan->dp.sync_key));
	plan->dp.tcp_timeout_s = mesh->tcp_timeout_s;
	plan->dp.udp_timeout_s = mesh->udp_timeout_s;
	add_gap(mesh, &plan->dp);
}

struct own_ports static_own_ports(const struct mesh *mesh)
{
	struct own_ports own = {0};

	if (mesh->node_count > 1)
		own_ports_add(&own, OWN_PORT_TUNNEL, mesh->vxlan_port);
	if (mesh_has_servers(mesh))
		own_ports_add(&own, OWN_PORT_COPIES, failover_sync_port(mesh));
	return own;
}

int static_mesh_make(const struct mesh *mesh, const struct host *host, struct dp_plan *out)
{
	struct dp_mesh *dp = &out->dp;

	if (dp_plan_begin(out, mesh->node_count, mesh->service_count)) {
		dp->vtep = static_vtep(mesh, host);
		for (uint32_t i = 0; i < mesh->node_count; i++)
			add_node(mesh, &mesh->nodes[i], out);
		if (!mesh->node_count)
			add_lone_node(mesh, host, out);
		static_add_services(mesh, host, out);
		kept_ports_take_out(&(struct kept_ports){.ports = static_own_ports(mesh)}, out, NULL);
	}
	if (out->failed) {
		dp_plan_free(out);
		return -ENOMEM;
	}
	dp->skips_dead_nodes = true;
	dp->rules = &mesh->rules;
	dp->families = mesh->families;
	dp->vni = mesh->vni;
	dp->vxlan_port = mesh->vxlan_port;
	memcpy(dp->key, mesh->key, sizeof(dp->key));
	return 0;
}
