/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ADDRESSES_H
#define FL_DATAPLANE_ADDRESSES_H
/*
 * A node's announced addresses (docs/addresses.md), from outside the driver. These functions use the pinned
 * table, so they work in any thread or process, with or without a daemon. pin_dir NULL: DP_PIN_DIR.
 */
#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/announce/lb_announce.h"
#include "lbtables/ip_address.h"

enum dp_address_state {
	DP_ADDRESS_HOLDER,
	DP_ADDRESS_STANDBY,
	DP_ADDRESS_NO_LINK, /* no interface with a carrier is on the address's subnet */
	DP_ADDRESS_CONFLICT,
	DP_ADDRESS_EXPORTED,
	DP_ADDRESS_WITHDRAWN,
};
const char *dp_address_state_name(enum dp_address_state state);

struct dp_address {
	struct ip_address address;
	const char *method; /* "arp" or "route" */
	enum dp_address_state state;
	char interface[IF_NAMESIZE];
	uint32_t holder_be; /* the holder's VTEP; 0: not known */
	uint32_t takeovers; /* by this node */
	/* Another owner answers for the address too: a foreign machine's MAC, or "local" for an interface
	 * of this node. Empty: none does. */
	char conflict[18];
};

struct dp_addresses {
	uint32_t count, skipped;                    /* skipped: beyond the limit, and not announced */
	struct dp_address at[2 * LB_ANNOUNCED_MAX]; /* by address; one for each method */
};

/* For free(); NULL and errno on failure. A node without announced addresses has a count of 0. */
struct dp_addresses *dp_addresses_read(const char *pin_dir);

/* Does the way to a server lead over a link on which the node has lost its neighbours? Then a failed check proves nothing. */
bool dp_addresses_is_cut_off(const char *pin_dir, struct ip_address server);
/* Has the election lost the default router of that family on this link? Only a node with peers probes it. */
bool dp_addresses_has_lost_router(const char *pin_dir, bool ipv6, uint32_t ifindex);

enum { DP_HAND_OVER_POLL_MS = 50 };
/*
 * Withdraws the node's routes and has other nodes take its addresses over, until the next daemon starts.
 * Call it every DP_HAND_OVER_POLL_MS until it returns true, which takes 3 s at most. The last live node
 * keeps everything, and so does a holder without a successor.
 */
bool dp_addresses_hand_over(const char *pin_dir);
/* The same, blocking. */
void dp_addresses_hand_over_and_wait(const char *pin_dir);
#endif
