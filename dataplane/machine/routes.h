/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_ROUTES_H
#define FL_DATAPLANE_MACHINE_ROUTES_H
/* The host routes of an announced address. Users configure these numbers (docs/addresses.md). */
#include "lbtables/ip_address.h"

enum { ROUTES_TABLE = 241, ROUTES_PROTOCOL = 241 };

enum route_kind {
	/* In ROUTES_TABLE, which no rule uses: a routing daemon exports it. It leads inward too, because FRR
	 * copies it into the main table. */
	ROUTE_EXPORTED = 1,
	/* In the main table, into the data plane by the cutter's link. It serves the node's own connections that
	 * no socket hook has redirected, and drops packets for unpublished ports, which would loop otherwise. */
	ROUTE_INWARD = 2,
	/* The same at the holder of an address, by its link and through a program (bpf/announce.h). It also carries the replies of
	 * the node's own servers to a moving source. It lies in the local table, which comes before the administrator's rules. */
	ROUTE_HELD = 4,
};

/*
 * In IPv6 the first two are blackhole routes, because the cutter's link has no IPv6. In the main table one also blocks the node's
 * own connections, so only a node that forwards IPv6 should have it: no other can loop.
 */

struct route_way {
	uint32_t ifindex;
	struct ip_address source; /* the node's own on that link */
	int program;
};

/* All return 0, also if it was so already, or a negative errno. */
int routes_add(struct ip_address address, enum route_kind kind);
/* For ROUTE_HELD. replaces: one that may have another way. -EOPNOTSUPP: the kernel lacks CONFIG_LWTUNNEL_BPF. */
int routes_add_held(struct ip_address address, struct route_way way, bool replaces);
int routes_delete(struct ip_address address, enum route_kind kind);
#endif
