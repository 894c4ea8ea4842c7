// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/inner_links.h"

#include <bpf/bpf.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/kernel/xdp.h"

_Static_assert((int)FL_INNER_LINKS_MAX == INTERFACES_MAX, "the map has room for all");

static bool forwards(const char *family, const char *interface)
{
	char name[sizeof("ipv4/conf//forwarding") + IF_NAMESIZE];

	snprintf(name, sizeof(name), "%s/conf/%s/forwarding", family, interface);
	return sysctls_read(name) > 0;
}

/* FL_INNER_*; 0: it is no inner link. */
static uint8_t families_of(const struct dataplane *dp, uint32_t ifindex)
{
	struct uplink link;

	if (!dp->servers.has_peers || !dp->announcer || !interfaces_have(&dp->listed, ifindex))
		return 0;
	if (announcer_has_subnet_on(dp->announcer, ifindex) || uplink_read_by_index(ifindex, &link))
		return 0;
	if (link.vlan_be || strcmp(link.driver, "bridge") != 0)
		return 0;
	return (forwards("ipv4", link.name) ? FL_INNER_IPV4 : 0) | (forwards("ipv6", "all") ? FL_INNER_IPV6 : 0);
}

/* The map outlives the daemon, so it may have interfaces that this one has never seen. */
static void remove_others(const struct dataplane *dp, int map)
{
	uint32_t keys[FL_INNER_LINKS_MAX];
	uint32_t count = 0;

	while (count < FL_INNER_LINKS_MAX && !bpf_map_get_next_key(map, count ? &keys[count - 1] : NULL, &keys[count]))
		count++;
	for (uint32_t i = 0; i < count; i++)
		if (!families_of(dp, keys[i]))
			bpf_map_delete_elem(map, &keys[i]);
}

void inner_links_follow(struct dataplane *dp)
{
	const int map = dp->maps.fd[XDP_MAP_INNER_LINKS];

	if (!dp->has_applied || !dp->maps.tables.director.director)
		return;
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
	inner_links_follow(dp);
}
