/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_ROUTES_H
#define FL_DATAPLANE_MACHINE_ROUTES_H
/* The host routes of an announced address. Users configure these numbers (docs/addresses.md). */
#include "lbtables/ip_address.h"

enum { ROUTES_TABLE = 241, ROUTES_PROTOCOL = 241 };

enum route_kind {
	/* In ROUTES_TABLE, which no rule uses: a routing daemon exports it. It leads inward too, because FRR
	 * copies it into the main table. In IPv6 it is a blackhole. */
	ROUTE_EXPORTED = 1,
	/* In the main table, into the data plane by the cutter's link. It serves the node's own connections that no socket hook has
	 * redirected, and its own servers' replies to a moving source. It drops packets for unpublished ports, which would loop otherwise. */
	ROUTE_INWARD = 2,
};

/* Both return 0, also if it was so already, or a negative errno. */
int routes_add(struct ip_address address, enum route_kind kind);
int routes_delete(struct ip_address address, enum route_kind kind);
#endif
