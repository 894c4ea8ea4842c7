// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/describe.h"

#include "dataplane/library/abi.h"
#include "lbtables/rules/server_options.h"

static struct fairlead_address address4(struct in_addr address)
{
	return library_address_out(ip_address_of4(address));
}

static struct fairlead_address address6(struct in6_addr address)
{
	return library_address_out(ip_address_of6(address));
}

static struct fairlead_address *join_addresses(const struct in_addr *addresses, uint32_t count,
					       const struct mesh_addresses6 *addresses6, struct dp_plan *room)
{
	struct fairlead_address *all = dp_plan_take(room, (size_t)count + addresses6->count, sizeof(*all));

	for (uint32_t i = 0; all && i < count + addresses6->count; i++)
		all[i] = i < count ? address4(addresses[i]) : address6(addresses6->at[i - count]);
	return all;
}

static struct fairlead_address *list_addresses(const struct ip_address *addresses, uint32_t count, struct dp_plan *room)
{
	struct fairlead_address *all = dp_plan_take(room, count, sizeof(*all));

	for (uint32_t i = 0; all && i < count; i++)
		all[i] = library_address_out(addresses[i]);
	return all;
}

struct fairlead_settings library_describe_settings(const struct mesh *mesh, struct dp_plan *room)
{
	struct fairlead_settings settings = {
	    .size = sizeof(struct fairlead_settings),
	    .vips = join_addresses(mesh->vips, mesh->vip_count, &mesh->vips6, room),
	    .vip_count = (size_t)mesh->vip_count + mesh->vips6.count,
	    .key = mesh->has_key ? mesh->key : NULL,
	    .families = mesh->families,
	    .vni = mesh->vni,
	    .vxlan_port = mesh->vxlan_port,
	    .tcp_timeout_s = mesh->tcp_timeout_s,
	    .udp_timeout_s = mesh->udp_timeout_s,
	    .flags = mesh->no_sync ? FAIRLEAD_NO_SYNC : 0,
	    .floating = list_addresses(mesh->floating, mesh->floating_count, room),
	    .floating_count = mesh->floating_count,
	    .sync_port = mesh->sync_port,
	};

	memcpy(settings.sync_key, mesh->sync_key, sizeof(settings.sync_key));
	return settings;
}

static uint32_t state_of_node(const struct static_node *node)
{
	if (node->down)
		return FAIRLEAD_DOWN;
	return node->drained ? FAIRLEAD_DRAIN : FAIRLEAD_ACTIVE;
}

struct fairlead_node *library_describe_nodes(const struct mesh *mesh, struct dp_plan *room)
{
	struct fairlead_node *nodes = dp_plan_take(room, mesh->node_count, sizeof(*nodes));

	for (uint32_t i = 0; nodes && i < mesh->node_count; i++) {
		const struct static_node *n = &mesh->nodes[i];
		const bool ipv6 = !IN6_IS_ADDR_UNSPECIFIED(&n->vtep6);
		/* The first default address of an IPv6 node is its alias, which only the library may add. */
		const bool by_default = ipv6 && n->address_count && n->addresses[0].s_addr == n->vtep.s_addr;

		nodes[i] = (struct fairlead_node){
		    .size = sizeof(*nodes),
		    .name = n->name,
		    .addresses = by_default ? NULL : join_addresses(n->addresses, n->address_count, &n->addresses6, room),
		    .address_count = by_default ? 0 : (size_t)n->address_count + n->addresses6.count,
		    .vtep = ipv6 ? address6(n->vtep6) : address4(n->vtep),
		    .mtu = n->mtu,
		    .state = state_of_node(n),
		};
	}
	return nodes;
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
	if (b->is_pending)
		to->state = FAIRLEAD_PENDING;
	if (b->node == MESH_NO_NODE) {
		to->flags = FAIRLEAD_WEIGHT_ZERO | (b->backup ? FAIRLEAD_BACKUP : 0);
		to->forward = forward_of(b->forward);
		to->max_connections = b->max_connections;
		to->port = b->port;
		to->check = b->check_text;
		to->name = b->name;
		return;
	}
	memcpy(to->mac, b->mac, sizeof(to->mac));
	to->node = mesh->nodes[b->node].name;
	to->interface = *b->interface ? b->interface : NULL;
	to->gateway = address4(b->gateway);
	to->address6 = address6(b->address6);
}

static const char *describe_options(const struct static_service *s, struct dp_plan *room)
{
	char *line = dp_plan_take(room, BALANCING_LINE_SIZE, 1);

	if (!line)
		return NULL;
	balancing_format_line(&s->balancing, line);
	SERVER_OPTIONS_FOR_EACH (option)
		server_option_append(option, &s->server_options, line, BALANCING_LINE_SIZE);
	return line;
}

static const struct fairlead_range *list_ranges(const struct access_range *ranges, uint32_t count, struct dp_plan *room)
{
	struct fairlead_range *list = dp_plan_take(room, count, sizeof(*list));

	for (uint32_t i = 0; list && i < count; i++)
		list[i] = library_range_out(ranges[i]);
	return list;
}

struct fairlead_service library_describe_service(const struct mesh *mesh, const struct static_service *s, struct dp_plan *room)
{
	struct fairlead_backend *backends = dp_plan_take(room, s->backend_count + 1, sizeof(*backends));
	struct fairlead_port *ports = dp_plan_take(room, s->port_count, sizeof(*ports));

	for (uint32_t i = 0; backends && i < s->backend_count; i++)
		describe_backend(mesh, &s->backends[i], &backends[i]);
	for (uint32_t i = 0; ports && i < s->port_count; i++)
		ports[i] = (struct fairlead_port){sizeof(*ports),       s->ports[i].published, s->ports[i].target,
						  s->ports[i].protocol, s->ports[i].last,      0};
	return (struct fairlead_service){
	    .size = sizeof(struct fairlead_service),
	    .name = s->name,
	    .ports = ports,
	    .port_count = s->port_count,
	    .backends = backends,
	    .backend_count = s->backend_count,
	    .options = describe_options(s, room),
	    .allow = list_ranges(s->allowed, s->allowed_count, room),
	    .allow_count = s->allowed_count,
	    .ring_size = s->ring_size,
	    .forward = s->has_servers ? forward_of(s->forward) : 0,
	    .gue_port = (uint16_t)s->server_options.gue_port,
	    .sources = list_addresses(s->sources, s->source_count, room),
	    .source_count = s->source_count,
	    .tcp_timeout_s = s->server_options.tcp_timeout_s,
	    .udp_timeout_s = s->server_options.udp_timeout_s,
	    .flags = s->server_options.flags,
	    .check = s->check_text,
	    .deny = s->denied_count ? list_ranges(s->denied, s->denied_count, room) : NULL, /* older releases restore zeros */
	    .deny_count = s->denied_count,
	};
}
