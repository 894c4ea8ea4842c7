/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SERVER_ROUTES_H
#define FL_DATAPLANE_KERNEL_APPLY_SERVER_ROUTES_H
/* Copies the kernel's route and next hop for each server into the tables, and keeps them current. */
#include "dataplane/dataplane.h"
#include "dataplane/machine/uplink.h"

/* The last interface and next hop, which most servers share. */
struct server_hop {
	struct uplink link;
	uint32_t mtu6; /* 0: not read yet */
	struct ip_address address;
	uint8_t mac[6];
	bool is_resolved;
};

struct server_routes {
	uint64_t usable_pools[LB_POOLS_MAX / 64]; /* with a server that is reachable, and active or draining */
	uint64_t unreachable[LB_SERVERS_MAX / 64];
	struct dp_substitute *substitutes;
	uint32_t substitute_count;
	struct server_hop hop;
	uint64_t routed_ms, rested_ms, grace_ends_ms;
	uint64_t sources;  /* a digest of all that the mesh says about them */
	uint32_t next_id;  /* where the refresh goes on; 0: none runs */
	bool stale;        /* something has changed since the routes were read */
	bool awaits_route; /* some server keeps the next hop of a route that has vanished */
};

/* In an apply, in this order. The first returns 0 or -ENOMEM. */
int server_routes_begin(struct dataplane *dp, const struct dp_mesh *mesh);
void server_routes_add(struct dataplane *dp, uint32_t id);
void server_routes_end(struct dataplane *dp);
void server_routes_end_pool(struct dataplane *dp, uint32_t pool);
/* Once a second, and after events. heard: of routes, rules, neighbours or links. */
void server_routes_work(struct dataplane *dp, bool heard);
#endif
