// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/mesh_parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/packet/lb_encryption.h"
#include "lbtables/packet/lb_tunnel6.h"
#include "lbtables/rules/ring.h"

/* The first addresses, and always the one at which the tunnel ends: nothing is taken in for others. */
static void set_addresses(const struct dp_mesh *mesh, struct lb_config *c)
{
	const uint32_t tunnel_be = mesh->tunnel.s_addr ? mesh->tunnel.s_addr : mesh->vtep.s_addr;
	uint32_t count = 0;

	c->addrs_be[count++] = tunnel_be;
	if (lb_is_vtep_alias(tunnel_be))
		c->addrs_be[count++] = LB_ENTRY_ADDRESS_BE;
	for (uint32_t i = 0; i < mesh->address_count; i++) {
		if (mesh->addresses[i].s_addr == tunnel_be)
			continue;
		if (count == LB_ADDRS_MAX) {
			c->flags |= LB_CONFIG_MORE_ADDRS;
			return;
		}
		c->addrs_be[count++] = mesh->addresses[i].s_addr;
	}
}

void mesh_parts_config(const struct dp_mesh *mesh, uint32_t mtu, uint32_t per_minute, struct lb_config *c)
{
	memset(c, 0, sizeof(*c));
	c->vtep_be = mesh->vtep.s_addr;
	c->tunnel_be = mesh->tunnel.s_addr;
	c->vni_be = htonl(mesh->vni << 8);
	c->vxlan_port_be = htons(mesh->vxlan_port);
	c->uplink_mtu = (uint16_t)(mtu > UINT16_MAX ? UINT16_MAX : mtu);
	c->inner_mtu = (uint16_t)(c->uplink_mtu - lb_outer_length(c->vtep_be));
	if (lb_is_vtep_alias(c->vtep_be))
		c->flags |= LB_CONFIG_TUNNEL6;
	set_addresses(mesh, c);
	memcpy(c->key, mesh->key, sizeof(c->key));
	c->ticks_closed = per_minute; /* TIME-WAIT is 60 s on Linux */
	c->ticks_new = per_minute;    /* five SYN retransmissions */
	c->ticks_udp = per_minute * 3;
}

static bool is_own(const struct dp_mesh *mesh, uint32_t addr_be)
{
	for (uint32_t i = 0; i < mesh->address_count; i++)
		if (mesh->addresses[i].s_addr == addr_be)
			return true;
	return false;
}

uint32_t mesh_parts_vias(const struct dp_mesh *mesh, struct lb_via *vias)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < mesh->via_count; i++)
		vias[count++] = mesh->vias[i];
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		vias[count++] = (struct lb_via){mesh->peers[i].s_addr, mesh->peers[i].s_addr};
	return count;
}

uint32_t mesh_parts_vias6(const struct tables *tables, const struct dp_mesh *mesh, struct lb_via *vias)
{
	for (uint32_t i = 0; i < mesh->via6_count; i++)
		vias[i] = (struct lb_via){tables_handle(tables, &mesh->vias6[i].address), mesh->vias6[i].vtep.s_addr};
	return mesh->via6_count;
}

int mesh_parts_set_vias(struct tables *tables, const struct dp_mesh *mesh, struct lb_via *vias, uint32_t count)
{
	const uint32_t least = count;
	int err;

	for (uint32_t i = 0; i < mesh->via_count; i++) {
		const struct lb_via *via = &mesh->vias[i];

		if (via->vtep_be != mesh->vtep.s_addr && via->addr_be != via->vtep_be && !is_own(mesh, via->addr_be))
			vias[count++] = (struct lb_via){via->addr_be, via->addr_be};
	}
	err = tables_set_vias(tables, vias, count);
	if (err == -ENOSPC)
		err = tables_set_vias(tables, vias, least);
	return err;
}

struct address_list {
	struct tables_address6 *at; /* NULL: they are only counted */
	uint32_t count;
};

static void add_addresses(struct address_list *list, const struct in6_addr *addresses, uint32_t count, uint32_t flags)
{
	for (uint32_t i = 0; list->at && i < count; i++)
		list->at[list->count + i] = (struct tables_address6){addresses[i], flags};
	list->count += count;
}

static void list_addresses(const struct dp_mesh *mesh, struct address_list *list)
{
	list->count = 0;
	for (const struct dp_via6 *via = mesh->vias6; via < mesh->vias6 + mesh->via6_count; via++)
		add_addresses(list, &via->address, 1,
			      via->vtep.s_addr == mesh->vtep.s_addr ? LB_ADDRESS6_OWN | LB_ADDRESS6_NODE : LB_ADDRESS6_NODE);
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		add_addresses(list, s->balancing.addresses6, s->balancing.address6_count,
			      s->balancing.announce ? LB_ADDRESS6_ANNOUNCED : 0);
		for (uint32_t i = 0; i < s->port_count; i++)
			add_addresses(list, s->ports[i].at6, s->ports[i].at6_count, 0);
	}
	for (size_t i = 0; mesh->rules && i < mesh->rules->count; i++)
		add_addresses(list, &mesh->rules->rules[i].to6, !IN6_IS_ADDR_UNSPECIFIED(&mesh->rules->rules[i].to6), 0);
}

int mesh_parts_set_addresses6(struct tables *tables, const struct dp_mesh *mesh, struct error *error)
{
	struct address_list list = {0};
	int err;

	list_addresses(mesh, &list);
	list.at = calloc(list.count + 1, sizeof(*list.at));
	if (!list.at)
		return error_set(error, -ENOMEM, "out of memory");
	list_addresses(mesh, &list);
	err = tables_set_addresses6(tables, list.at, list.count);
	free(list.at);
	if (err == -ENOSPC)
		return error_set(error, err, "the nodes and services have more IPv6 addresses than the tables hold; name fewer");
	return err ? error_set(error, err, "cannot write the IPv6 addresses into the tables: %s", strerror(-err)) : 0;
}

int mesh_parts_set_ways_in(struct tables *tables, const struct dp_mesh *mesh, struct error *error)
{
	struct lb_via *vias = calloc(2 * (size_t)mesh->via_count + mesh->via6_count + mesh->peer_count + 1, sizeof(*vias));
	int err = vias ? mesh_parts_set_addresses6(tables, mesh, error) : -ENOMEM;

	if (!err) {
		const uint32_t count = mesh_parts_vias(mesh, vias);

		err = mesh_parts_set_vias(tables, mesh, vias, count + mesh_parts_vias6(tables, mesh, vias + count));
	}
	free(vias);
	return err;
}

uint8_t mesh_parts_families(const struct dp_mesh *mesh, const struct dp_service *service)
{
	uint8_t families = 0;

	if (service->is_reply_only)
		return balancing_families(&service->balancing, mesh->families);
	for (uint32_t i = 0; i < service->port_count; i++)
		families |= dp_port_families(mesh, service, &service->ports[i]);
	return families;
}

int mesh_parts_check_servers(const struct dp_mesh *mesh, struct error *error)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		const uint8_t families = mesh_parts_families(mesh, s);

		for (uint32_t i = 0; i < s->server_count; i++)
			if (director_refusal(&s->servers[i], families))
				return error_set(error, -EINVAL, "service %s: %s", s->name,
						 director_refusal(&s->servers[i], families));
	}
	return 0;
}

bool mesh_parts_needs_pool(const struct lb_director_tables *t, const struct dp_service *s)
{
	const uint32_t pool = t && !s->server_count ? director_find(t, ring_name(s->name, strlen(s->name))) : 0;

	return s->server_count || (pool && (!s->backend_count || (s->given && director_has_servers(t, pool))));
}

struct balancing mesh_parts_beside_servers(const struct dp_service *s)
{
	struct balancing options = s->balancing;

	options.scheduler =
	    s->backend_count && (options.affinity_s || options.scheduler == BALANCING_SH) ? BALANCING_SH : BALANCING_MH;
	options.affinity_s = options.max_connections = 0;
	return options;
}

struct director_service mesh_parts_pool(const struct dp_service *s)
{
	return (struct director_service){
	    .name = ring_name(s->name, strlen(s->name)),
	    .servers = s->servers,
	    .server_count = s->server_count,
	    .sources_be = s->sources_be,
	    .source_count = s->source_count,
	    .sources6 = s->sources6,
	    .source6_count = s->source6_count,
	    .ring_size = s->ring_size,
	    .balancing = s->balancing,
	    .options = s->server_options,
	    .is_settled = s->is_settled,
	};
}

uint64_t mesh_parts_pool_digest(const struct dp_service *s)
{
	const uint64_t parts[] = {ring_name(s->servers, s->server_count * sizeof(*s->servers)),
				  ring_name(s->sources_be, s->source_count * sizeof(*s->sources_be)),
				  ring_name(s->sources6, s->source6_count * sizeof(*s->sources6)),
				  ring_name(&s->balancing, sizeof(s->balancing)),
				  ring_name(&s->server_options, sizeof(s->server_options)),
				  s->ring_size};

	return ring_name(parts, sizeof(parts));
}

bool mesh_parts_size_rings(struct dp_service *services, uint32_t count, uint64_t slots)
{
	uint64_t cells = 0;

	for (uint32_t i = 0; i < count; i++)
		cells += director_cells((const struct director_service[]){mesh_parts_pool(&services[i])});
	if (cells < LB_CELLS_DEFAULT || cells < slots)
		return false;
	for (uint32_t i = 0; i < count; i++)
		if (services[i].server_count && !services[i].ring_size)
			services[i].ring_size = director_ring_size_small(services[i].server_count);
	return true;
}

int mesh_parts_set_pool(struct lb_director_tables *t, const struct dp_service *s, director_added *added, void *context,
			struct error *error)
{
	const struct director_service service = mesh_parts_pool(s);
	const int pool = t ? director_set_service(t, &service, added, context) : -EOPNOTSUPP;

	switch (pool) {
	case -EOPNOTSUPP:
		return error_set(error, pool, "service %s has servers, but the data plane was opened without them", s->name);
	case -EAFNOSUPPORT:
		return error_set(error, pool, "service %s has IPv6 servers, but the data plane has no tables for them", s->name);
	case -E2BIG:
		return error_set(error, pool, "service %s has more than %d servers or %d sources", s->name, LB_POOL_SERVERS_MAX,
				 LB_POOL_SOURCES_MAX);
	case -EINVAL:
		return error_set(error, pool, "service %s lists a server twice", s->name);
	case -EMFILE:
		return error_set(error, pool,
				 "service %s does not fit: a node takes %d services with %d servers in all, "
				 "and removed ones count until their flows end",
				 s->name, LB_POOLS_MAX - 1, LB_SERVERS_MAX - 1);
	case -ENOSPC:
		return error_set(error, pool,
				 "service %s does not fit into the tables; lower its ring_size, or raise limits.slots and "
				 "start anew after: fairlead detach",
				 s->name);
	case -ENOMEM:
		return error_set(error, pool, "out of memory");
	default:
		return pool;
	}
}
