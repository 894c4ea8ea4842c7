// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/announce/pinned.h"
#include "dataplane/machine/routes.h"
#include "lbtables/announce.h"

enum {
	WITHDRAW_MS = 2000,  /* for the routing daemon and its routers to follow */
	HAND_OVER_MS = 3000, /* without a daemon here, the successor's next probe has to bring the news */
};

const char *dp_address_state_name(enum dp_address_state state)
{
	static const char *const names[] = {
	    [DP_ADDRESS_HOLDER] = "holder",     [DP_ADDRESS_STANDBY] = "standby",
	    [DP_ADDRESS_NO_LINK] = "no-link",   [DP_ADDRESS_CONFLICT] = "conflict",
	    [DP_ADDRESS_EXPORTED] = "exported", [DP_ADDRESS_WITHDRAWN] = "withdrawn",
	};

	return names[state];
}

static struct dp_address read_arp(const struct lb_announce *table, const struct lb_announced *entry, uint64_t now_ms)
{
	struct dp_address out = {.addr_be = entry->addr_be,
				 .method = "arp",
				 .holder_be = announce_holder(table, entry, now_ms),
				 .takeovers = entry->takeovers};
	uint8_t mac[6];

	memcpy(mac, &entry->foreign_mac, sizeof(mac));
	if (entry->is_local)
		snprintf(out.conflict, sizeof(out.conflict), "local");
	else if (announce_has_foreign(entry, now_ms))
		snprintf(out.conflict, sizeof(out.conflict), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
			 mac[3], mac[4], mac[5]);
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

	if (x->addr_be == y->addr_be)
		return strcmp(x->method, y->method);
	return ntohl(x->addr_be) > ntohl(y->addr_be) ? 1 : -1;
}

struct dp_addresses *dp_addresses_read(const char *pin_dir)
{
	struct lb_announce *table = pinned_announce_map(pin_dir);
	struct dp_addresses *all = table || errno == ENOENT ? calloc(1, sizeof(*all)) : NULL;
	const uint64_t now_ms = pinned_announce_now_ms();

	for (uint32_t i = 0; table && all && i < LB_ANNOUNCED_MAX; i++) {
		const struct lb_announced entry = table->entries[i];

		if (entry.methods & LB_ANNOUNCE_ARP)
			all->at[all->count++] = read_arp(table, &entry, now_ms);
		if (entry.methods & LB_ANNOUNCE_ROUTE)
			all->at[all->count++] = (struct dp_address){
			    .addr_be = entry.addr_be,
			    .method = "route",
			    .state = entry.routes & ROUTE_EXPORTED ? DP_ADDRESS_EXPORTED : DP_ADDRESS_WITHDRAWN};
	}
	if (table && all) {
		all->skipped = table->skipped;
		qsort(all->at, all->count, sizeof(*all->at), compare_addresses);
	}
	pinned_announce_unmap(table);
	return all;
}

static bool hand_over(struct lb_announce *table, uint64_t now_ms)
{
	uint64_t wait_ms = 0;

	if (!lb_read_once(&table->leaving_ms))
		lb_write_once(&table->leaving_ms, now_ms);
	for (uint32_t i = 0; i < LB_ANNOUNCED_MAX; i++) {
		struct lb_announced *entry = &table->entries[i];

		/* At every call, because an apply in another thread may just have added the route. */
		if (entry->methods & LB_ANNOUNCE_ROUTE) {
			if (!routes_delete(entry->addr_be, ROUTE_EXPORTED))
				entry->routes &= (uint8_t)~ROUTE_EXPORTED;
			wait_ms = wait_ms ? wait_ms : WITHDRAW_MS;
		}
		if (lb_read_once32(&entry->term))
			wait_ms = HAND_OVER_MS;
	}
	return now_ms >= lb_read_once(&table->leaving_ms) + wait_ms;
}

bool dp_addresses_hand_over(const char *pin_dir)
{
	struct lb_announce *table = pinned_announce_map(pin_dir);
	const bool done = !table || (table->is_alone && !lb_read_once(&table->leaving_ms)) ||
			  hand_over(table, pinned_announce_now_ms());

	pinned_announce_unmap(table);
	return done;
}

void dp_addresses_hand_over_and_wait(const char *pin_dir)
{
	while (!dp_addresses_hand_over(pin_dir))
		usleep(DP_HAND_OVER_POLL_MS * 1000);
}
