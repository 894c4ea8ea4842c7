// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/stage.h"

#include <errno.h>
#include <stdlib.h>

#include "agent/static/targets.h"
#include "dataplane/library/abi.h"
#include "lbtables/director/director.h"

static int out_of_memory(void)
{
	return library_refuse(-ENOMEM, "out of memory");
}

static struct fairlead_address address4(struct in_addr address)
{
	return library_address_out(ip_address_of4(address));
}

static struct fairlead_address address6(struct in6_addr address)
{
	return library_address_out(ip_address_of6(address));
}

/* Returns how many it wrote. */
static size_t join_addresses(const struct in_addr *addresses, uint32_t count, const struct mesh_addresses6 *addresses6,
			     struct fairlead_address *to)
{
	for (uint32_t i = 0; i < count; i++)
		to[i] = address4(addresses[i]);
	for (uint32_t i = 0; i < addresses6->count; i++)
		to[count + i] = address6(addresses6->at[i]);
	return (size_t)count + addresses6->count;
}

static int stage_settings(struct fairlead *lb, const struct mesh *mesh)
{
	struct fairlead_address *vips = calloc((size_t)mesh->vip_count + mesh->vips6.count + 1, sizeof(*vips));
	struct fairlead_address floating[MESH_FLOATING_MAX];
	int err;

	if (!vips)
		return out_of_memory();
	for (uint32_t i = 0; i < mesh->floating_count; i++)
		floating[i] = library_address_out(mesh->floating[i]);
	err = fairlead_settings_set(lb, &(struct fairlead_settings){
					    .size = sizeof(struct fairlead_settings),
					    .vips = vips,
					    .vip_count = join_addresses(mesh->vips, mesh->vip_count, &mesh->vips6, vips),
					    .key = mesh->has_key ? mesh->key : NULL,
					    .families = mesh->families,
					    .vni = mesh->vni,
					    .vxlan_port = mesh->vxlan_port,
					    .tcp_timeout_s = mesh->tcp_timeout_s,
					    .udp_timeout_s = mesh->udp_timeout_s,
					    .flags = mesh->no_sync ? FAIRLEAD_NO_SYNC : 0,
					    .floating = floating,
					    .floating_count = mesh->floating_count,
					    .sync_port = mesh->sync_port,
					});
	free(vips);
	return err;
}

static int stage_nodes(struct fairlead *lb, const struct mesh *mesh)
{
	struct fairlead_node *nodes = calloc(mesh->node_count + 1, sizeof(*nodes));
	struct fairlead_address *addresses;
	size_t room = 1, used = 0;
	int err;

	for (uint32_t i = 0; i < mesh->node_count; i++)
		room += (size_t)mesh->nodes[i].address_count + mesh->nodes[i].addresses6.count;
	addresses = calloc(room, sizeof(*addresses));
	for (uint32_t i = 0; nodes && addresses && i < mesh->node_count; i++) {
		const struct static_node *n = &mesh->nodes[i];
		const bool ipv6 = !IN6_IS_ADDR_UNSPECIFIED(&n->vtep6);
		/* The first default address of an IPv6 node is its alias, which only the library may add. */
		const bool by_default = ipv6 && n->address_count && n->addresses[0].s_addr == n->vtep.s_addr;

		nodes[i] = (struct fairlead_node){
		    .size = sizeof(*nodes),
		    .name = n->name,
		    .addresses = by_default ? NULL : addresses + used,
		    .address_count =
			by_default ? 0 : join_addresses(n->addresses, n->address_count, &n->addresses6, addresses + used),
		    .vtep = ipv6 ? address6(n->vtep6) : address4(n->vtep),
		    .mtu = n->mtu,
		    .state = n->down      ? FAIRLEAD_DOWN
			     : n->drained ? FAIRLEAD_DRAIN
					  : FAIRLEAD_ACTIVE,
		};
		used += nodes[i].address_count;
	}
	err = nodes && addresses
		  ? fairlead_nodes_set(lb, nodes, mesh->node_count, mesh->node_count ? mesh->nodes[mesh->self].name : NULL)
		  : out_of_memory();
	free(addresses);
	free(nodes);
	return err;
}

static uint16_t forward_of(uint8_t forward)
{
	static const uint16_t values[] = {[LB_FORWARD_FULLNAT] = FAIRLEAD_FORWARD_FULLNAT,
					  [LB_FORWARD_NAT] = FAIRLEAD_FORWARD_NAT,
					  [LB_FORWARD_DR] = FAIRLEAD_FORWARD_DR,
					  [LB_FORWARD_IPIP] = FAIRLEAD_FORWARD_IPIP,
					  [LB_FORWARD_GUE] = FAIRLEAD_FORWARD_GUE};

	return values[forward];
}

static void describe_backend(const struct mesh *mesh, const struct static_backend *b, struct fairlead_backend *to)
{
	to->size = sizeof(*to);
	to->address = library_address_out(b->address);
	to->weight = b->weight;
	to->state = b->failed ? FAIRLEAD_FAILED : (uint32_t)b->state;
	if (b->node == MESH_NO_NODE) {
		to->flags = FAIRLEAD_WEIGHT_ZERO | (b->backup ? FAIRLEAD_BACKUP : 0);
		to->forward = forward_of(b->forward);
		to->max_connections = b->max_connections;
		to->port = b->port;
		return;
	}
	memcpy(to->mac, b->mac, sizeof(to->mac));
	to->node = mesh->nodes[b->node].name;
	to->interface = *b->interface ? b->interface : NULL;
	to->gateway = address4(b->gateway);
	to->address6 = address6(b->address6);
}

static int stage_service(struct fairlead *lb, const struct mesh *mesh, const struct static_service *s)
{
	struct fairlead_backend *backends = calloc(s->backend_count + 1, sizeof(*backends));
	struct fairlead_range *allow = calloc(s->allowed_count + 1, sizeof(*allow));
	struct fairlead_port *ports = calloc(s->port_count + 1, sizeof(*ports));
	struct fairlead_address sources[LB_POOL_SOURCES_MAX];
	char options[BALANCING_LINE_SIZE];
	const struct fairlead_service service = {
	    .size = sizeof(service),
	    .name = s->name,
	    .ports = ports,
	    .port_count = s->port_count,
	    .backends = backends,
	    .backend_count = s->backend_count,
	    .options = options,
	    .allow = allow,
	    .allow_count = s->allowed_count,
	    .ring_size = s->ring_size,
	    .forward = s->has_servers ? forward_of(s->forward) : 0,
	    .gue_port = s->gue_port,
	    .sources = sources,
	    .source_count = s->source_count,
	    .tcp_timeout_s = s->server_options.tcp_timeout_s,
	    .udp_timeout_s = s->server_options.udp_timeout_s,
	    .flags = s->server_options.flags,
	};
	int err;

	balancing_format_line(&s->balancing, options);
	for (uint32_t i = 0; backends && i < s->backend_count; i++)
		describe_backend(mesh, &s->backends[i], &backends[i]);
	for (uint32_t i = 0; allow && i < s->allowed_count; i++)
		allow[i] = library_range_out(s->allowed[i]);
	for (uint32_t i = 0; ports && i < s->port_count; i++)
		ports[i] = (struct fairlead_port){sizeof(*ports),       s->ports[i].published, s->ports[i].target,
						  s->ports[i].protocol, s->ports[i].last,      0};
	for (uint32_t i = 0; i < s->source_count; i++)
		sources[i] = library_address_out(s->sources[i]);
	err = backends && allow && ports ? fairlead_service_set(lb, &service) : out_of_memory();
	free(backends);
	free(allow);
	free(ports);
	return err;
}

int stage_mesh(struct fairlead *lb, const struct mesh *mesh)
{
	int err = fairlead_services_clear(lb) ?: stage_settings(lb, mesh) ?: stage_nodes(lb, mesh);

	for (uint32_t i = 0; i < mesh->service_count && !err; i++)
		err = stage_service(lb, mesh, &mesh->services[i]);
	return err;
}

int stage_verdicts(struct fairlead *lb, struct mesh *mesh, const struct checks *checks, bool all)
{
	int err = 0;

	for (uint32_t i = 0; i < mesh->service_count && !err; i++)
		if (targets_take_verdicts(&mesh->services[i], checks) || all)
			err = stage_service(lb, mesh, &mesh->services[i]);
	return err;
}
