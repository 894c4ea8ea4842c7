// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/routers.h"

#include <errno.h>

#include "agent/supervisor/faults.h"
#include "dataplane/addresses.h"
#include "dataplane/clock.h"
#include "dataplane/library/flaws.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/stranger.h"
#include "dataplane/machine/uplink.h"

enum {
	MISSING_MS = 1500,    /* a route may be replaced in two steps */
	UNRESOLVED_MS = 4000, /* the kernel asks three times */
};

/* A service without addresses counts as IPv4's, because a node may have IPv6 that no client uses. */
static bool serves_in(const struct mesh *mesh, bool ipv6)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (s->is_reply_only)
			continue;
		if (ipv6 ? s->balancing.address6_count : s->balancing.address_count)
			return true;
		if (!mesh_address_count(s) && (!ipv6 || mesh->vips6.count))
			return true;
	}
	return false;
}

static bool has_lasted(uint64_t *since_ms, bool holds, uint64_t least_ms)
{
	if (!holds)
		*since_ms = 0;
	else if (!*since_ms)
		*since_ms = dp_now_ms();
	return holds && dp_now_ms() - *since_ms >= least_ms;
}

static void tell_missing(const struct router_memory *memory, const struct uplink *link, bool ipv6, json_t *faults)
{
	char text[160], via[INET6_ADDRSTRLEN + 16] = "", cure[160];

	snprintf(text, sizeof(text), "the default route for IPv%d has gone, so replies to clients behind a router are lost",
		 ipv6 ? 6 : 4);
	if (ip_address_is_set(memory->gateway))
		snprintf(via, sizeof(via), " via %s%s", ip_address_is6(memory->gateway) && !ipv6 ? "inet6 " : "",
			 ip_address_text(memory->gateway).text);
	snprintf(cure, sizeof(cure), "ip%s route replace default%s dev %s", ipv6 ? " -6" : "", via, link->name);
	faults_add(faults, &(struct fault){.check = "router", .text = text, .cure = cure});
}

static void tell_silent(const struct router_memory *memory, json_t *faults)
{
	char text[256];

	snprintf(text, sizeof(text),
		 "the default router %s does not answer, so clients behind it fail; check its power and its cable",
		 ip_address_text(memory->gateway).text);
	faults_add(faults, &(struct fault){.check = "router", .text = text});
}

/* The election knows within seconds, but only where nodes elect a holder. The kernel keeps a dead neighbour for up to a minute. */
static bool is_silent(struct router_memory *memory, struct neighbours *routes, const char *pin_dir, bool ipv6)
{
	uint8_t mac[6];
	const bool is_unresolved = neighbours_mac(routes, memory->gateway, memory->ifindex, mac) == -ENOENT;

	return has_lasted(&memory->unresolved_since_ms, is_unresolved, UNRESOLVED_MS) ||
	       dp_addresses_has_lost_router(pin_dir, ipv6, memory->ifindex);
}

/* A link without a carrier is a fault of its own. */
static void review_family(struct router_memory *memory, struct neighbours *routes, const char *pin_dir, bool ipv6, json_t *faults)
{
	struct neighbours_route route;
	struct uplink link;
	const bool has_route = !neighbours_route(routes, stranger_address(ipv6), (struct ip_address){0}, &route);

	if (has_route) {
		memory->ifindex = route.ifindex;
		memory->gateway = route.gateway;
	}
	if (!memory->ifindex || uplink_read_by_index(memory->ifindex, &link) || !link.is_running) {
		memory->missing_since_ms = memory->unresolved_since_ms = 0;
		return;
	}
	if (has_lasted(&memory->missing_since_ms, !has_route, MISSING_MS))
		tell_missing(memory, &link, ipv6, faults);
	if (has_route && !link.raw && ip_address_is_set(memory->gateway) && is_silent(memory, routes, pin_dir, ipv6))
		tell_silent(memory, faults);
}

void routers_review(struct router_memory memories[2], const struct mesh *mesh, const char *pin_dir, json_t *faults)
{
	struct neighbours *routes = mesh->service_count ? neighbours_open() : NULL;

	for (int ipv6 = 0; routes && ipv6 <= 1; ipv6++)
		if (serves_in(mesh, ipv6))
			review_family(&memories[ipv6], routes, pin_dir, ipv6, faults);
	neighbours_close(routes);
}
