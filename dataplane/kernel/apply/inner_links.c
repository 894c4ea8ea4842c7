// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/inner_links.h"

#include <bpf/bpf.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/machine/lower.h"

enum { LOOK_MS = 1900 }; /* forwarding is switched on without an event */

_Static_assert((int)FL_INNER_LINKS_MAX == INTERFACES_MAX, "the map has room for all");

static bool forwards(const char *family, const char *interface)
{
	char name[sizeof("ipv4/conf//forwarding") + IF_NAMESIZE];

	snprintf(name, sizeof(name), "%s/conf/%s/forwarding", family, interface);
	return sysctls_read(name) > 0;
}

static bool is_software_port(const struct uplink *link)
{
	return !strcmp(link->driver, "veth") || !strcmp(link->driver, "tun") || !strcmp(link->driver, "wireguard");
}

/* The clients behind a NIC keep the fast path, and the node's firewall does not filter them. */
static bool is_software(const struct uplink *link)
{
	struct lower_members ports = {0};
	struct uplink port;

	if (strcmp(link->driver, "bridge") != 0)
		return is_software_port(link);
	(void)lower_of_bond(link->ifindex, &ports);
	for (uint32_t i = 0; i < ports.count; i++)
		if (!uplink_read_by_index(ports.ifindex[i], &port) && !is_software_port(&port))
			return false;
	return true;
}

/* FL_INNER_*; 0: it is no inner link. */
static uint8_t families_of(const struct dataplane *dp, uint32_t ifindex)
{
	uint8_t families = 0;
	struct uplink link;

	if (!dp->servers.has_peers || !interfaces_have(&dp->listed, ifindex))
		return 0;
	if (!announcer_routes_from(dp->announcer, ifindex))
		return 0;
	if (uplink_read_by_index(ifindex, &link))
		return 0;
	if (!is_software(&link))
		return 0;
	if (forwards("ipv4", link.name))
		families |= FL_INNER_IPV4;
	if (forwards("ipv6", "all"))
		families |= FL_INNER_IPV6;
	return families;
}

/* The map outlives the daemon, so it may have interfaces that this one has never seen. */
static void remove_others(const struct dataplane *dp, int map)
{
	uint32_t keys[FL_INNER_LINKS_MAX];
	uint32_t count = 0;

	for (; count < FL_INNER_LINKS_MAX; count++) {
		const uint32_t *previous = count ? &keys[count - 1] : NULL;

		if (bpf_map_get_next_key(map, previous, &keys[count]))
			break;
	}
	for (uint32_t i = 0; i < count; i++)
		if (!families_of(dp, keys[i]))
			bpf_map_delete_elem(map, &keys[i]);
}

void inner_links_follow(struct dataplane *dp, bool links_changed)
{
	const int map = dp->maps.fd[XDP_MAP_INNER_LINKS];

	if (!dp->has_applied || !dp->maps.tables.director.director)
		return;
	if (!links_changed && dp_now_ms() < dp->servers.inner_links_ms + LOOK_MS)
		return;
	dp->servers.inner_links_ms = dp_now_ms();
	remove_others(dp, map);
	for (uint32_t i = 0; i < dp->listed.count; i++) {
		const uint8_t families = families_of(dp, dp->listed.at[i].ifindex);

		if (families)
			bpf_map_update_elem(map, &dp->listed.at[i].ifindex, &families, BPF_ANY);
	}
}

void inner_links_apply(struct dataplane *dp, const struct dp_mesh *mesh)
{
	dp->servers.has_peers = mesh->peer_count;
	inner_links_follow(dp, true);
}
