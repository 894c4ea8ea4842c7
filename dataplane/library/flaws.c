// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/flaws.h"

#include <stdlib.h>
#include <string.h>

#include "dataplane/library/convert.h"
#include "dataplane/library/failover.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/stranger.h"
#include "dataplane/machine/subnets.h"
#include "lbtables/array.h"

#define CHOOSE "; choose a free address"

/* One use of an address. */
struct use {
	struct ip_address address; /* first, so that it serves as the key */
	const struct static_service *service;
	const char *key;
	uint8_t announce; /* enum balancing_announce */
	bool is_backends;
};

struct search {
	const struct mesh *mesh;
	const struct host *host;
	struct use *uses;
	size_t count;
	struct ifaddrs *interfaces;
	struct ip_address gateways[2]; /* the default ones of IPv4 and IPv6 */
};

static void add_use(struct search *search, struct use use)
{
	(void)ARRAY_ADD(search->uses, search->count, use);
}

/* A source that moves is listed as a service's address or as a floating one. */
static void add_service(struct search *search, const struct static_service *s)
{
	for (uint32_t i = 0; i < mesh_address_count(s); i++)
		add_use(search, (struct use){mesh_address_at(s, i), s, "addresses", s->balancing.announce, false});
	for (uint32_t i = 0; i < s->source_count; i++)
		if (!failover_floats(search->mesh, s->sources[i]))
			add_use(search, (struct use){s->sources[i], s, "sources", BALANCING_ANNOUNCE_NONE, false});
}

static int compare_addresses(const void *a, const void *b)
{
	return ip_address_compare(*(const struct ip_address *)a, *(const struct ip_address *)b);
}

static void mark_backend(const struct search *search, struct ip_address address)
{
	struct use *use = bsearch(&address, search->uses, search->count, sizeof(*use), compare_addresses);

	if (!use || use->is_backends)
		return;
	while (use > search->uses && ip_address_equals(use[-1].address, address))
		use--;
	for (; use < search->uses + search->count && ip_address_equals(use->address, address); use++)
		use->is_backends = true;
}

static void mark_backends(const struct search *search)
{
	const struct mesh *mesh = search->mesh;

	qsort(search->uses, search->count, sizeof(*search->uses), compare_addresses);
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++)
			mark_backend(search, s->backends[i].address);
}

static void find_gateways(struct search *search)
{
	struct neighbours *routes = neighbours_open();
	struct neighbours_route route;

	for (int ipv6 = 0; routes && ipv6 <= 1; ipv6++)
		if (!neighbours_route(routes, stranger_address(ipv6), (struct ip_address){0}, &route))
			search->gateways[ipv6] = route.gateway;
	neighbours_close(routes);
}

/* No node knows the prefix lengths of another, so this takes its subnets for as large as a site's: a /16, or a /48. */
static bool may_share_subnet(const struct search *search, struct ip_address of_node, struct ip_address address)
{
	enum { SITE4_BYTES = 12 + 2, SITE6_BYTES = 6 };

	if (memcmp(&of_node, &address, ip_address_is6(address) ? SITE6_BYTES : SITE4_BYTES) != 0)
		return false;
	return subnets_role(search->interfaces, of_node) == SUBNET_OUTSIDE;
}

static bool may_be_near_a_node(const struct search *search, struct ip_address address)
{
	const struct mesh *mesh = search->mesh;

	for (const struct static_node *n = mesh->nodes; n < mesh->nodes + mesh->node_count; n++) {
		for (uint32_t i = 0; i < n->address_count; i++)
			if (may_share_subnet(search, ip_address_of4(n->addresses[i]), address))
				return true;
		for (uint32_t i = 0; i < n->addresses6.count; i++)
			if (may_share_subnet(search, ip_address_of6(n->addresses6.at[i]), address))
				return true;
	}
	return false;
}

static bool is_a_nodes(const struct search *search, struct ip_address address)
{
	return static_is_own(search->host, address) || static_node_at(search->mesh, address);
}

static bool is_vip(const struct mesh *mesh, struct ip_address address)
{
	return mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, address);
}

/* NULL: it has no flaw. */
static const char *flaw_of(const struct search *search, const struct use *use)
{
	const bool is_by_arp = use->announce == BALANCING_ANNOUNCE_ARP;
	const enum subnet_role role = subnets_role(search->interfaces, use->address);

	if (is_a_nodes(search, use->address))
		return is_by_arp ? "is a node's own address, so it cannot move between the nodes" CHOOSE : NULL;
	if (role == SUBNET_BROADCAST)
		return "is the broadcast address of its subnet" CHOOSE;
	if (role == SUBNET_FIRST)
		return "is the network address of its subnet" CHOOSE;
	if (ip_address_equals(use->address, search->gateways[ip_address_is6(use->address)]))
		return "is the default gateway's address" CHOOSE;
	/* keepalived may bring an address to a node whose program is a server. */
	if (use->is_backends && (use->announce || !is_vip(search->mesh, use->address)))
		return "is a server's address" CHOOSE;
	if (is_by_arp && use->service && role == SUBNET_OUTSIDE && !may_be_near_a_node(search, use->address))
		return "is on no subnet of the nodes, so no neighbour asks for it" CHOOSE
		       " on their subnet, or use \"announce\": \"route\"";
	return NULL;
}

/* Its neighbours ask for it, and no node answers. */
static bool is_unannounced(const struct search *search, const struct use *use)
{
	if (use->announce || strcmp(use->key, "addresses") != 0)
		return false;
	if (is_a_nodes(search, use->address) || is_vip(search->mesh, use->address))
		return false;
	return subnets_role(search->interfaces, use->address) == SUBNET_HOST && !failover_floats(search->mesh, use->address);
}

/* An address that a node has on lo for anycast is on no link. */
static bool is_routed_on_link(const struct search *search, const struct use *use)
{
	if (use->announce != BALANCING_ANNOUNCE_ROUTE)
		return false;
	if (ip_address_is6(use->address))
		return subnets_find6(search->interfaces, &use->address.in6).ifindex;
	return subnets_find(search->interfaces, ip_address_to4(use->address).s_addr).ifindex;
}

static struct flaw judge(const struct search *search, const struct use *use)
{
	struct flaw flaw = {.service = use->service, .key = use->key, .address = use->address, .why = flaw_of(search, use)};

	if (flaw.why)
		return flaw;
	if (is_unannounced(search, use)) {
		flaw.why = "is on the nodes' subnet, but no node has or announces it; "
			   "set \"announce\": \"arp\", or list it in \"vips\" if keepalived or a router brings it";
		flaw.certainty = FLAW_IF_UNANSWERED;
	} else if (is_routed_on_link(search, use) && is_a_nodes(search, use->address)) {
		flaw.why =
		    "is a node's own address, so a route to another node would cut that one off" CHOOSE " outside their subnet";
		flaw.certainty = FLAW_LIKELY;
	} else if (is_routed_on_link(search, use)) {
		flaw.why = "is on the nodes' subnet, where neighbours ignore a route, and another machine may have it" CHOOSE
			   " outside that subnet, or use \"announce\": \"arp\"";
		flaw.certainty = FLAW_IF_ANSWERED;
	}
	return flaw;
}

void flaws_find(const struct mesh *mesh, const struct host *host, uint32_t first, uint32_t end,
		void (*take)(void *context, const struct flaw *flaw), void *context)
{
	struct search search = {.mesh = mesh, .host = host};

	for (uint32_t i = first; i < end; i++)
		if (!mesh->services[i].is_reply_only)
			add_service(&search, &mesh->services[i]);
	for (uint32_t i = 0; i < mesh->floating_count; i++)
		add_use(&search, (struct use){mesh->floating[i], NULL, "floating", BALANCING_ANNOUNCE_ARP, false});
	if (!search.count || getifaddrs(&search.interfaces)) {
		free(search.uses);
		return;
	}
	mark_backends(&search);
	find_gateways(&search);
	for (size_t i = 0; i < search.count; i++) {
		const struct flaw flaw = judge(&search, &search.uses[i]);

		if (flaw.why)
			take(context, &flaw);
	}
	freeifaddrs(search.interfaces);
	free(search.uses);
}
