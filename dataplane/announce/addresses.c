// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/announce/pinned.h"
#include "dataplane/clock.h"
#include "dataplane/machine/routes.h"
#include "lbtables/announce/announce.h"

enum {
	WITHDRAW_MS = 2000,  /* for the routing daemon and its routers to follow */
	HAND_OVER_MS = 3000, /* without a daemon here, the successor's next probe has to bring the news */
};

const char *dp_address_state_name(enum dp_address_state state)
{
	static const char *const names[] = {
	    [DP_ADDRESS_HOLDER] = "holder",     [DP_ADDRESS_STANDBY] = "standby",   [DP_ADDRESS_NO_LINK] = "no-link",
	    [DP_ADDRESS_CONFLICT] = "conflict", [DP_ADDRESS_EXPORTED] = "exported", [DP_ADDRESS_WITHDRAWN] = "withdrawn",
	};

	return names[state];
}

static struct dp_address read_arp(const struct lb_announce *table, const struct lb_announced *entry, struct ip_address address,
				  uint64_t now_ms)
{
	struct dp_address out = {
	    .address = address, .method = "arp", .holder_be = announce_holder(table, entry, now_ms), .takeovers = entry->takeovers};
	const bool has_other_key = announce_holder_has_other_key(entry, now_ms);
	uint8_t mac[6];

	memcpy(mac, has_other_key ? &entry->holder_mac : &entry->foreign_mac, sizeof(mac));
	if (entry->is_local)
		snprintf(out.conflict, sizeof(out.conflict), "local");
	else if (has_other_key || announce_has_foreign(entry, now_ms))
		snprintf(out.conflict, sizeof(out.conflict), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3],
			 mac[4], mac[5]);
	if (entry->ifindex)
		if_indextoname(entry->ifindex, out.interface);
	if (out.holder_be == table->vtep_be)
		out.state = DP_ADDRESS_HOLDER;
	else if (*out.conflict)
		out.state = DP_ADDRESS_CONFLICT;
	else
		out.state = entry->ifindex ? DP_ADDRESS_STANDBY : DP_ADDRESS_NO_LINK;
	return out;
}

static int compare_addresses(const void *a, const void *b)
{
	const struct dp_address *x = a, *y = b;
	const int order = ip_address_compare(x->address, y->address);

	return order ? order : strcmp(x->method, y->method);
}

static void add(struct dp_addresses *all, struct dp_address address)
{
	if (all->count < sizeof(all->at) / sizeof(all->at[0])) /* both tables together exceed it only during an apply */
		all->at[all->count++] = address;
}

static bool read_family(const char *pin_dir, bool ipv6, struct dp_addresses *all)
{
	const struct pinned_announce pinned = pinned_announce_map(pin_dir, ipv6);
	const uint64_t now_ms = dp_now_ms();

	if (!pinned.table)
		return errno == ENOENT;
	for (uint32_t i = 0; i < LB_ANNOUNCED_MAX; i++) {
		const struct lb_announced entry = pinned.table->entries[i];
		const struct ip_address address = pinned_announce_address(pinned, i);
		const enum dp_address_state routed = entry.routes & ROUTE_EXPORTED ? DP_ADDRESS_EXPORTED : DP_ADDRESS_WITHDRAWN;

		if (entry.methods & LB_ANNOUNCE_ARP)
			add(all, read_arp(pinned.table, &entry, address, now_ms));
		if (entry.methods & LB_ANNOUNCE_ROUTE)
			add(all, (struct dp_address){.address = address, .method = "route", .state = routed});
	}
	all->skipped = pinned.table->skipped; /* the same in both tables */
	pinned_announce_unmap(pinned);
	return true;
}

struct dp_addresses *dp_addresses_read(const char *pin_dir)
{
	struct dp_addresses *all = calloc(1, sizeof(*all));

	if (!all || !read_family(pin_dir, false, all) || !read_family(pin_dir, true, all)) {
		free(all);
		return NULL;
	}
	qsort(all->at, all->count, sizeof(*all->at), compare_addresses);
	return all;
}

static void delete_route(struct pinned_announce pinned, uint32_t i, enum route_kind kind)
{
	if (!routes_delete(pinned_announce_address(pinned, i), kind))
		pinned.table->entries[i].routes &= (uint8_t)~kind;
}

static bool hand_over(struct pinned_announce pinned, uint64_t now_ms)
{
	struct lb_announce *table = pinned.table;
	uint64_t wait_ms = 0;

	if (!lb_read_once(&table->leaving_ms))
		lb_write_once(&table->leaving_ms, now_ms);
	for (uint32_t i = 0; i < LB_ANNOUNCED_MAX; i++) {
		const struct lb_announced *entry = &table->entries[i];
		const bool is_held = lb_read_once32(&entry->term);

		/* At every call, because an apply in another thread may just have added the route. */
		if (entry->methods & LB_ANNOUNCE_ROUTE) {
			delete_route(pinned, i, ROUTE_EXPORTED);
			wait_ms = wait_ms ? wait_ms : WITHDRAW_MS;
		}
		/* No daemon will be there to remove them, and the relay could not tell the address's link. */
		if (entry->methods == LB_ANNOUNCE_ARP && !is_held && (entry->routes & ROUTE_INWARD))
			delete_route(pinned, i, ROUTE_INWARD);
		if (!is_held && (entry->routes & ROUTE_HELD))
			delete_route(pinned, i, ROUTE_HELD);
		if (is_held && (!(entry->methods & LB_ANNOUNCE_HOMED) || entry->unserved))
			wait_ms = HAND_OVER_MS;
	}
	return now_ms >= lb_read_once(&table->leaving_ms) + wait_ms;
}

bool dp_addresses_hand_over(const char *pin_dir)
{
	bool done = true;

	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		const struct pinned_announce pinned = pinned_announce_map(pin_dir, ipv6);

		if (pinned.table && (!pinned.table->is_alone || lb_read_once(&pinned.table->leaving_ms)))
			done &= hand_over(pinned, dp_now_ms());
		pinned_announce_unmap(pinned);
	}
	return done;
}

void dp_addresses_hand_over_and_wait(const char *pin_dir)
{
	while (!dp_addresses_hand_over(pin_dir))
		usleep(DP_HAND_OVER_POLL_MS * 1000);
}
