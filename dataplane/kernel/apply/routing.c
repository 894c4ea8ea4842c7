// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/routing.h"

#include "dataplane/kernel/load/programs.h"

static bool is_built_in(const struct dataplane *dp, uint32_t ifindex)
{
	const bool is_cutter = ifindex == dp->cutter.out || ifindex == dp->cutter.in;

	return is_cutter || ifindex == dp->uplink.ifindex || ifindex == LB_LOOPBACK_IFINDEX;
}

void routing_note_links(struct dataplane *dp, const struct neighbours_route *route)
{
	struct interfaces *links = &dp->routing.links;

	if (route->local)
		return;
	for (const uint32_t *path = route->paths; path < route->paths + route->path_count; path++) {
		if (links->count == INTERFACES_MAX)
			return;
		if (is_built_in(dp, *path) || interfaces_have(links, *path))
			continue;
		links->at[links->count++].ifindex = *path;
		dp->routing.lacks_link |= !interfaces_have(&dp->others, *path);
	}
}

bool routing_follow(struct dataplane *dp)
{
	static const char *const unassigned[] = {"240.0.0.1", "2000::1"}; /* only default routes match them */
	const bool had_rules = dp->routing.rules;
	bool has_rules;

	dp->routing.rules = neighbours_rules(dp->neighbours);
	has_rules = dp->routing.rules;
	for (size_t i = 0; i < sizeof(unassigned) / sizeof(unassigned[0]); i++) {
		struct neighbours_route route;
		struct ip_address address;

		if (!ip_address_parse(unassigned[i], &address))
			continue;
		if (!neighbours_match(dp->neighbours, address, (struct ip_address){0}, &route))
			routing_note_links(dp, &route);
	}
	if (!dp->routing.lacks_link && has_rules == had_rules)
		return false;
	return !programs_are_detached(dp);
}

void routing_add_links(struct dataplane *dp, struct interfaces *others)
{
	struct interfaces *links = &dp->routing.links;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < links->count; i++) {
		struct uplink link;

		if (uplink_read_by_index(links->at[i].ifindex, &link) || link.ifindex == dp->uplink.ifindex)
			continue;
		links->at[kept++] = links->at[i];
		if (interfaces_have(&dp->listed, link.ifindex) || interfaces_have(others, link.ifindex))
			continue;
		if (others->count < INTERFACES_MAX)
			others->at[others->count++] = (struct interface){link.ifindex, link.raw};
	}
	links->count = kept;
	dp->routing.lacks_link = false;
}
