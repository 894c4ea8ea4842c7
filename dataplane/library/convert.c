// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/convert.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define DUMMY_ADDRESS 0xc0000008U /* 192.0.0.8, RFC 7600 */

static int allocate(const struct mesh *mesh, const struct host *host, struct static_mesh *m)
{
	size_t addresses = mesh->vip_count + host->address_count, ports = 0, backends = 0, servers = 0, sources = 0;

	for (uint32_t i = 0; i < mesh->node_count; i++)
		addresses += mesh->nodes[i].address_count + mesh->vip_count;
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		ports += mesh->services[i].port_count;
		*(mesh->services[i].has_servers ? &servers : &backends) += mesh->services[i].backend_count;
		sources += mesh->services[i].source_count;
		addresses += mesh->services[i].balancing.address_count;
	}
	m->addresses = calloc(addresses + 1, sizeof(*m->addresses));
	m->peers = calloc(mesh->node_count + 1, sizeof(*m->peers));
	m->peer_mtus = calloc(mesh->node_count + 1, sizeof(*m->peer_mtus));
	m->peers_down = calloc(mesh->node_count + 1, sizeof(*m->peers_down));
	m->vias = calloc(addresses + 1, sizeof(*m->vias));
	m->services = calloc(mesh->service_count + 1, sizeof(*m->services));
	m->ports = calloc(ports + 1, sizeof(*m->ports));
	m->backends = calloc(backends + 1, sizeof(*m->backends));
	m->servers = calloc(servers + 1, sizeof(*m->servers));
	m->sources_be = calloc(sources + 1, sizeof(*m->sources_be));
	m->sources6 = calloc(sources + 1, sizeof(*m->sources6));
	return m->addresses && m->peers && m->peer_mtus && m->vias && m->services && m->ports &&
		       m->backends && m->peers_down && m->servers && m->sources_be && m->sources6
		   ? 0
		   : -ENOMEM;
}

/* The ways in: each node's addresses with its VTEP, and each virtual IP with each VTEP. */
static void add_nodes(const struct mesh *mesh, struct static_mesh *m)
{
	const struct static_node *self = &mesh->nodes[mesh->self];
	uint32_t vias = 0, addresses = 0, peers = 0;

	for (uint32_t i = 0; i < self->address_count; i++)
		m->addresses[addresses++] = self->addresses[i];
	for (uint32_t i = 0; i < mesh->vip_count; i++)
		m->addresses[addresses++] = mesh->vips[i];
	for (uint32_t n = 0; n < mesh->node_count; n++) {
		const struct static_node *node = &mesh->nodes[n];

		for (uint32_t i = 0; i < node->address_count; i++)
			m->vias[vias++] = (struct lb_via){node->addresses[i].s_addr,
							  node->vtep.s_addr};
		for (uint32_t i = 0; i < mesh->vip_count; i++)
			m->vias[vias++] = (struct lb_via){mesh->vips[i].s_addr, node->vtep.s_addr};
		if (n == mesh->self)
			continue;
		m->peer_mtus[peers] = node->mtu;
		m->peers_down[peers] = node->down;
		m->peers[peers++] = node->vtep;
	}
	m->dp.vtep = self->vtep;
	m->dp.drained = self->drained || self->down;
	m->dp.addresses = m->addresses;
	m->dp.address_count = addresses;
	m->dp.vias = m->vias;
	m->dp.via_count = vias;
	m->dp.peers = m->peers;
	m->dp.peer_mtus = m->peer_mtus;
	m->dp.peers_down = m->peers_down;
	m->dp.peer_count = peers;
}

static void add_address(struct static_mesh *m, struct in_addr address)
{
	if (mesh_addresses_have(m->addresses, m->dp.address_count, address))
		return;
	m->addresses[m->dp.address_count++] = address;
	m->vias[m->dp.via_count++] = (struct lb_via){address.s_addr, m->dp.vtep.s_addr};
}

/* Without "nodes": the addresses of the file and of the machine. The driver adds those that it announces. */
static void add_lone_node(const struct mesh *mesh, const struct host *host, struct static_mesh *m)
{
	m->dp.vtep = static_lone_vtep(host);
	m->dp.addresses = m->addresses;
	m->dp.vias = m->vias;
	m->dp.follows_addresses = true;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; !s->balancing.announce && i < s->balancing.address_count; i++)
			add_address(m, (struct in_addr){s->balancing.addresses_be[i]});
	for (uint32_t i = 0; i < mesh->vip_count; i++)
		add_address(m, mesh->vips[i]);
	for (uint32_t i = 0; i < host->address_count; i++)
		add_address(m, host->addresses[i]);
}

/* Only counts them while m->vias6 is NULL. */
static void add_vias6(struct static_mesh *m, const struct in6_addr *addresses, uint32_t count, struct in_addr vtep)
{
	for (uint32_t i = 0; m->vias6 && i < count; i++)
		m->vias6[m->dp.via6_count + i] = (struct dp_via6){addresses[i], vtep};
	m->dp.via6_count += count;
}

static void list_vias6(const struct mesh *mesh, const struct host *host, struct static_mesh *m)
{
	m->dp.via6_count = 0;
	for (const struct static_node *node = mesh->nodes; node < mesh->nodes + mesh->node_count; node++) {
		add_vias6(m, node->addresses6.at, node->addresses6.count, node->vtep);
		add_vias6(m, mesh->vips6.at, mesh->vips6.count, node->vtep);
	}
	if (mesh->node_count)
		return;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		add_vias6(m, s->balancing.addresses6, s->balancing.announce ? 0 : s->balancing.address6_count, m->dp.vtep);
	add_vias6(m, mesh->vips6.at, mesh->vips6.count, m->dp.vtep);
	add_vias6(m, host->addresses6.at, host->addresses6.count, m->dp.vtep);
}

static int add_ipv6(const struct mesh *mesh, const struct host *host, struct static_mesh *m)
{
	list_vias6(mesh, host, m);
	m->dp.vias6 = m->vias6 = calloc(m->dp.via6_count + 1, sizeof(*m->vias6));
	list_vias6(mesh, host, m);
	m->dp.families = mesh->families;
	m->dp.vteps6 = m->vteps6 = calloc(mesh->node_count + 1, sizeof(*m->vteps6));
	for (uint32_t i = 0; m->vteps6 && i < mesh->node_count; i++)
		if (!IN6_IS_ADDR_UNSPECIFIED(&mesh->nodes[i].vtep6))
			m->vteps6[m->dp.vtep6_count++] = mesh->nodes[i].vtep6;
	return m->vias6 && m->vteps6 ? 0 : -ENOMEM;
}

struct in_addr static_lone_vtep(const struct host *host)
{
	return host->primary.s_addr ? host->primary : (struct in_addr){htonl(DUMMY_ADDRESS)};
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
	return ip_address_is_loopback(server->address) || static_is_own(host, server->address) ? LB_FORWARD_LOCAL : server->forward;
}

static struct director_server server_of(const struct host *host, const struct static_service *service, const struct static_backend *b)
{
	static const uint8_t states[] = {
	    [MESH_ACTIVE] = LB_SERVER_ACTIVE, [MESH_DRAIN] = LB_SERVER_DRAIN, [MESH_DOWN] = LB_SERVER_DOWN};
	const uint8_t forward = static_server_forward(host, b);

	return (struct director_server){
	    .addr_be = ip_address_to4(static_server_address(host, b)).s_addr,
	    .address6 = ip_address_to6(static_server_address(host, b)),
	    .port_be = htons(b->port),
	    .tunnel_port_be = forward == LB_FORWARD_GUE ? htons(service->gue_port ?: DIRECTOR_GUE_PORT) : 0,
	    .max_connections = b->max_connections,
	    .weight = b->weight,
	    .forward = forward,
	    .state = b->failed ? LB_SERVER_FAILED : states[b->state],
	    .backup = b->backup,
	};
}

/* Replies to a source that the node lacks at the moment would go elsewhere, so it is left out. */
static void add_servers(const struct mesh *mesh, const struct host *host, struct static_mesh *m)
{
	struct director_server *server = m->servers;
	uint32_t *source = m->sources_be;
	struct in6_addr *source6 = m->sources6;

	for (uint32_t s = 0; s < mesh->service_count; s++) {
		const struct static_service *from = &mesh->services[s];
		struct dp_service *to = &m->services[s];

		if (!from->has_servers)
			continue;
		to->servers = server;
		to->server_count = from->backend_count;
		for (uint32_t i = 0; i < from->backend_count; i++)
			*server++ = server_of(host, from, &from->backends[i]);
		to->sources_be = source;
		to->sources6 = source6;
		for (const struct ip_address *a = from->sources; a < from->sources + from->source_count; a++) {
			if (!host->unknown && !static_is_own(host, *a))
				continue;
			if (ip_address_is6(*a))
				source6[to->source6_count++] = a->in6;
			else
				source[to->source_count++] = ip_address_to4(*a).s_addr;
		}
		source6 += to->source6_count;
		source += to->source_count;
	}
	m->dp.tcp_timeout_s = mesh->tcp_timeout_s;
	m->dp.udp_timeout_s = mesh->udp_timeout_s;
}

static struct dp_backend backend_of(const struct mesh *mesh, const struct static_backend *b)
{
	const enum mesh_state state = mesh_backend_state(mesh, b);
	struct dp_backend out = {
	    .address = ip_address_to4(b->address),
	    .weight = b->weight,
	    .state = state == MESH_ACTIVE ? DP_ACTIVE : state == MESH_DRAIN ? DP_DRAIN : DP_DOWN,
	    .vtep = mesh->nodes[b->node].vtep,
	    .local = b->node == mesh->self,
	    .interface = b->interface,
	    .gateway = b->gateway,
	    .address6 = b->address6,
	};

	memcpy(out.mac, b->mac, sizeof(out.mac));
	return out;
}

static void add_services(const struct mesh *mesh, struct static_mesh *m)
{
	struct dp_port *port = m->ports;
	struct dp_backend *backend = m->backends;

	for (uint32_t s = 0; s < mesh->service_count; s++) {
		const struct static_service *from = &mesh->services[s];

		m->services[s] = (struct dp_service){
		    .name = from->name,
		    .ports = port,
		    .port_count = from->port_count,
		    .backends = backend,
		    .backend_count = from->has_servers ? 0 : from->backend_count,
		    .allowed = from->allowed,
		    .allowed_count = from->allowed_count,
		    .balancing = from->balancing,
		    .ring_size = from->ring_size,
		};
		for (uint32_t i = 0; i < from->port_count; i++)
			*port++ = (struct dp_port){.protocol = from->ports[i].protocol,
						   .published = from->ports[i].published,
						   .target = from->ports[i].target};
		for (uint32_t i = 0; i < m->services[s].backend_count; i++)
			*backend++ = backend_of(mesh, &from->backends[i]);
	}
	m->dp.services = m->services;
	m->dp.service_count = mesh->service_count;
}

int static_mesh_make(const struct mesh *mesh, const struct host *host, struct static_mesh *out)
{
	struct static_mesh m = {0};
	int err = allocate(mesh, host, &m);

	if (err) {
		static_mesh_free(&m);
		return err;
	}
	if (mesh->node_count)
		add_nodes(mesh, &m);
	else
		add_lone_node(mesh, host, &m);
	if (add_ipv6(mesh, host, &m)) {
		static_mesh_free(&m);
		return -ENOMEM;
	}
	add_services(mesh, &m);
	add_servers(mesh, host, &m);
	m.dp.rules = &mesh->rules;
	m.dp.vni = mesh->vni;
	m.dp.vxlan_port = mesh->vxlan_port;
	memcpy(m.dp.key, mesh->key, sizeof(m.dp.key));
	*out = m;
	return 0;
}

void static_mesh_free(struct static_mesh *m)
{
	free(m->addresses);
	free(m->peers_down);
	free(m->peer_mtus);
	free(m->peers);
	free(m->vias);
	free(m->vias6);
	free(m->vteps6);
	free(m->services);
	free(m->ports);
	free(m->backends);
	free(m->servers);
	free(m->sources_be);
	free(m->sources6);
	memset(m, 0, sizeof(*m));
}
