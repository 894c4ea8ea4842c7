// SPDX-License-Identifier: BSD-2-Clause
/* Tells the health checks and the supervisor what the election knows about the node's links. */
#include "dataplane/addresses.h"
#include "dataplane/announce/pinned.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/uplink.h"

/* ifindex 0: a link that has gone. */
static bool has_cut_off(const struct pinned_announce tables[2], bool on_any, uint32_t ifindex)
{
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		const struct lb_announce *table = tables[ipv6].table;

		for (uint32_t i = 0; table && i < table->count; i++)
			if (table->entries[i].is_cut_off && (on_any || table->entries[i].ifindex == ifindex))
				return true;
	}
	return false;
}

/* False: the node cannot tell, or is the server itself. *ifindex 0: there is no route, or no carrier. */
static bool find_link(struct ip_address server, uint32_t *ifindex)
{
	struct neighbours *neighbours = neighbours_open();
	struct neighbours_route route;
	struct uplink link;
	int err;

	if (!neighbours)
		return false;
	err = neighbours_route(neighbours, server, (struct ip_address){0}, &route);
	neighbours_close(neighbours);
	if (route.local)
		return false;
	if (!err)
		err = uplink_read_by_index(route.ifindex, &link);
	*ifindex = !err && link.is_running ? route.ifindex : 0;
	return true;
}

bool dp_addresses_is_cut_off(const char *pin_dir, struct ip_address server)
{
	const struct pinned_announce tables[2] = {pinned_announce_map(pin_dir, false), pinned_announce_map(pin_dir, true)};
	bool is_cut_off = false;
	uint32_t ifindex;

	if (has_cut_off(tables, true, 0) && find_link(server, &ifindex))
		is_cut_off = has_cut_off(tables, false, ifindex);
	pinned_announce_unmap(tables[0]);
	pinned_announce_unmap(tables[1]);
	return is_cut_off;
}

bool dp_addresses_has_lost_router(const char *pin_dir, bool ipv6, uint32_t ifindex)
{
	const struct pinned_announce pinned = pinned_announce_map(pin_dir, ipv6);
	bool has_lost = false;

	for (uint32_t i = 0; pinned.table && i < pinned.table->count; i++)
		if (pinned.table->entries[i].ifindex == ifindex && pinned.table->entries[i].has_lost_router)
			has_lost = true;
	pinned_announce_unmap(pinned);
	return has_lost;
}
