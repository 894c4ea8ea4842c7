// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/routing.h"

#include <errno.h>

static bool is_same_way(struct route_way a, struct route_way b)
{
	return a.ifindex == b.ifindex && ip_address_equals(a.source, b.source);
}

static struct route_way way_of(const struct family *a, uint32_t i)
{
	return (struct route_way){a->table->entries[i].ifindex, a->addresses[i].source, a->inward_program};
}

static int add_route(struct family *a, uint32_t i, enum route_kind kind)
{
	const struct ip_address ip = pinned_announce_address(a->pinned, i);
	struct route_way *added = &a->addresses[i].held_route;
	int err;

	if (kind != ROUTE_HELD)
		return routes_add(ip, kind);
	err = routes_add_held(ip, way_of(a, i), !is_same_way(*added, way_of(a, i)));
	if (!err)
		*added = way_of(a, i);
	return err;
}

/* The record is written before a route is added and after it is deleted, so a crash leaves none unknown. */
static int set_route(struct family *a, uint32_t i, enum route_kind kind, bool wanted, bool repair)
{
	struct lb_announced *entry = &a->table->entries[i];
	const bool is_recorded = entry->routes & kind;
	int err = 0;

	if (wanted && (repair || !is_recorded)) {
		entry->routes |= (uint8_t)kind;
		err = add_route(a, i, kind);
		if (err)
			entry->routes &= (uint8_t)~kind;
	} else if (!wanted && is_recorded) {
		err = routes_delete(pinned_announce_address(a->pinned, i), kind);
		if (!err)
			entry->routes &= (uint8_t)~kind;
	}
	return err;
}

/* A standby reaches the address through the holder, and must not hide a foreign owner. */
int announce_routing_follow(struct family *a, uint32_t i, bool forwards, bool repairs)
{
	const struct lb_announced *entry = &a->table->entries[i];
	const struct address *address = &a->addresses[i];
	const bool is_routed = (entry->methods & LB_ANNOUNCE_ROUTE) && !address->is_vtep;
	const bool is_held = entry->ifindex && lb_read_once32(&entry->term);
	const bool has_other_way = !is_same_way(address->held_route, way_of(a, i));
	const int held_error = set_route(a, i, ROUTE_HELD, is_held, repairs || has_other_way);
	const bool needs_cutter = is_routed || held_error == -EOPNOTSUPP;
	const bool is_inward = a->pinned.ipv6 ? is_routed && forwards : needs_cutter;
	const int inward_error = set_route(a, i, ROUTE_INWARD, is_inward, repairs);
	const int exported_error = set_route(a, i, ROUTE_EXPORTED, is_routed && address->exports, repairs);

	a->lacks_held_routes |= held_error == -EOPNOTSUPP;
	if (inward_error)
		return inward_error;
	return exported_error ?: held_error;
}

void announce_routing_remove(struct pinned_announce pinned, uint32_t i)
{
	const struct lb_announced *entry = &pinned.table->entries[i];

	if (!entry->routes && !(entry->methods & LB_ANNOUNCE_ROUTE))
		return;
	(void)routes_delete(pinned_announce_address(pinned, i), ROUTE_EXPORTED);
	(void)routes_delete(pinned_announce_address(pinned, i), ROUTE_INWARD);
	(void)routes_delete(pinned_announce_address(pinned, i), ROUTE_HELD);
}
