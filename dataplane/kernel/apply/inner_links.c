// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/inner_links.h"

#include <bpf/bpf.h>

#include "dataplane/kernel/xdp.h"

_Static_assert((int)FL_INNER_LINKS_MAX == INTERFACES_MAX, "the map has room for all");

static bool is_inner(const struct dataplane *dp, uint32_t ifindex)
{
	if (!dp->servers.has_peers || !dp->announcer || !interfaces_have(&dp->listed, ifindex))
		return false;
	return !announcer_has_subnet_on(dp->announcer, ifindex);
}

/* The map outlives the daemon, so it may have interfaces that this one has never seen. */
static void remove_others(const struct dataplane *dp, int map)
{
	uint32_t keys[FL_INNER_LINKS_MAX];
	uint32_t count = 0;

	while (count < FL_INNER_LINKS_MAX && !bpf_map_get_next_key(map, count ? &keys[count - 1] : NULL, &keys[count]))
		count++;
	for (uint32_t i = 0; i < count; i++)
		if (!is_inner(dp, keys[i]))
			bpf_map_delete_elem(map, &keys[i]);
}

void inner_links_follow(struct dataplane *dp)
{
	const int map = dp->maps.fd[XDP_MAP_INNER_LINKS];

	if (!dp->has_applied)
		return;
	remove_others(dp, map);
	for (uint32_t i = 0; i < dp->listed.count; i++)
		if (is_inner(dp, dp->listed.at[i].ifindex))
			bpf_map_update_elem(map, &dp->listed.at[i].ifindex, &(uint8_t){1}, BPF_NOEXIST);
}

void inner_links_apply(struct dataplane *dp, const struct dp_mesh *mesh)
{
	dp->servers.has_peers = mesh->peer_count;
	inner_links_follow(dp);
}
