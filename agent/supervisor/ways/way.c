// SPDX-License-Identifier: BSD-2-Clause
/* Finds a server's way in the tables. */
#include "agent/supervisor/ways/way.h"

#include <sys/param.h>

#include "dataplane/machine/source.h"
#include "dataplane/machine/stranger.h"
#include "dataplane/machine/subnets.h"
#include "lbtables/director/ends.h"

enum { DATAGRAM_SIZE_MAX = 1500 }; /* UDP has no MSS, and a server need not take jumbo frames */

static void free_addresses(struct way_node *node)
{
	free(node->announced);
	node->announced = NULL;
	if (node->interfaces)
		freeifaddrs(node->interfaces);
	node->interfaces = NULL;
}

bool way_node_refresh(struct way_node *node, const char *pin_dir)
{
	free_addresses(node);
	node->announced = dp_addresses_read(pin_dir);
	if (getifaddrs(&node->interfaces))
		node->interfaces = NULL;
	return node->announced && node->interfaces;
}

int way_node_open(struct way_node *node, const char *pin_dir, const char *run_dir)
{
	int err;

	*node = (struct way_node){.itinerary = itinerary_read(run_dir)};
	if (!node->itinerary.count)
		return -ENOENT;
	err = dp_view_open_backends(pin_dir, run_dir, &node->view, NULL);
	if (err)
		return err;
	if (!dp_view_tables(node->view)->director.servers)
		return -ENOENT;
	return way_node_refresh(node, pin_dir) ? 0 : -EIO;
}

void way_node_close(struct way_node *node)
{
	if (node->view)
		dp_view_close(node->view);
	itinerary_free(&node->itinerary);
	free_addresses(node);
	*node = (struct way_node){0};
}

static bool is_on_interface(const struct way_node *node, struct ip_address address)
{
	if (ip_address_is6(address))
		return subnets_find6(node->interfaces, &address.in6).is_local;
	return subnets_find(node->interfaces, ip_address_to4(address).s_addr).is_local;
}

/* Do packets for the address come to this node? */
static bool has(const struct way_node *node, struct ip_address address)
{
	for (uint32_t i = 0; node->announced && i < node->announced->count; i++)
		if (node->announced->at[i].state == DP_ADDRESS_HOLDER && ip_address_equals(node->announced->at[i].address, address))
			return true;
	return is_on_interface(node, address);
}

/* The first of the server's family. node NULL: also one that the node does not have. */
static struct ip_address first_of(const struct itinerary_addresses *list, const struct way *way, const struct way_node *node)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (ip_address_is6(list->at[i]) == ip_address_is6(way->server) && (!node || has(node, list->at[i])))
			return list->at[i];
	return (struct ip_address){0};
}

bool way_is_held(const struct way_node *node, const struct way *way)
{
	return ip_address_is_set(first_of(&way->service->frontends, way, node));
}

static bool takes_all_clients(const struct way_node *node, const struct way *way)
{
	if (way->service->is_alone && !way->service->is_by_arp)
		return true;
	return way_is_held(node, way);
}

static struct shot shot_of_fullnat(const struct way_node *node, const struct way *way)
{
	const struct ip_address source = first_of(&way->service->sources, way, node);

	if (!ip_address_is_set(source) || ip_address_equals(source, way->own))
		return (struct shot){0};
	return (struct shot){.from = source, .to = way->server, .to_port = way_port(way, 0)};
}

static struct shot shot_of_nat(const struct way_node *node, const struct way *way)
{
	if (!takes_all_clients(node, way))
		return (struct shot){0};
	return (struct shot){.from = stranger_address(ip_address_is6(way->server)), .to = way->server, .to_port = way_port(way, 0)};
}

/* Of the addresses in "vips" a server may need just one, so only a single one counts. */
static struct shot shot_of_delivery(const struct way_node *node, const struct way *way)
{
	const struct ip_address frontend = first_of(&way->service->frontends, way, NULL);

	if (!way->service->names_frontends && way->service->frontends.count != 1)
		return (struct shot){0};
	if (way->service->is_by_arp && !takes_all_clients(node, way))
		return (struct shot){0};
	if (ip_address_equals(frontend, way->own))
		return (struct shot){0};
	return (struct shot){.from = way->own,
			     .to = frontend,
			     .to_port = way->service->published[0],
			     .way = {way->server, way->own, way->entry.forward, ntohs(way->entry.tunnel_port_be)}};
}

/* A node that has just taken over drops the answers (lb_defer.h). */
static struct shot shot_as_traffic(const struct way_node *node, const struct way *way)
{
	const struct lb_director *director = dp_view_tables(node->view)->director.director;

	if (director && LB_ONCE(director->took_over))
		return (struct shot){0};
	if (way->entry.forward == LB_FORWARD_FULLNAT)
		return shot_of_fullnat(node, way);
	if (way->entry.forward == LB_FORWARD_NAT)
		return shot_of_nat(node, way);
	return shot_of_delivery(node, way);
}

static bool is_meant_to_serve(const struct lb_server *entry)
{
	if (entry->state == LB_SERVER_FREE || lb_server_is_removed(entry->state))
		return false;
	return entry->weight && entry->state != LB_SERVER_DRAIN && entry->state != LB_SERVER_DOWN;
}

static const struct itinerary_service *service_of(const struct way_node *node, const struct lb_server *entry)
{
	if (!is_meant_to_serve(entry) || entry->forward == LB_FORWARD_LOCAL || !entry->ifindex)
		return NULL;
	return itinerary_find(&node->itinerary, dp_view_tables(node->view)->director.pools[entry->pool % LB_POOLS_MAX].name);
}

bool way_find(const struct way_node *node, uint32_t id, struct way *way)
{
	*way = (struct way){.id = id, .entry = dp_view_tables(node->view)->director.servers[id]};
	way->service = service_of(node, &way->entry);
	if (!way->service)
		return false;
	way->server = ip_address_of6(director_server_address(&way->entry));
	if (ip_address_is6(way->server))
		way->own = source_towards(way->server);
	else
		way->own = ip_address_of6(director_mapped(way->entry.source_be));
	way->as_traffic = shot_as_traffic(node, way);
	return ip_address_is_set(way->own);
}

bool way_has_tcp(const struct way *way)
{
	return way->service->port_count;
}

uint16_t way_port(const struct way *way, uint32_t index)
{
	return ntohs(way->entry.port_be) ?: way->service->targets[index];
}

uint16_t way_size(const struct way *way)
{
	uint32_t size = way->entry.mtu;

	if (way->entry.path_mtu)
		size = MIN(size, way->entry.path_mtu);
	if (way->mss)
		size = MIN(size, (uint32_t)way->mss + shots_headers(way->server));
	size += lb_server_headers(&way->entry);
	return (uint16_t)MIN(size, way_has_tcp(way) ? SHOT_SIZE_MAX : DATAGRAM_SIZE_MAX);
}
