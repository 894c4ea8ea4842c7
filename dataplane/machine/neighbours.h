/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_NEIGHBOURS_H
#define FL_DATAPLANE_MACHINE_NEIGHBOURS_H
/* Where other nodes are from here: routes and neighbours, by netlink. */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

struct neighbours;

/* A socket that hears of changes to routes, neighbours, links and own addresses. NULL without
 * memory or sockets. */
struct neighbours *neighbours_open(void);
void neighbours_close(struct neighbours *n);
int neighbours_fd(const struct neighbours *n);
/* Reads what was heard; true if something changed. addresses (may be NULL) is set if an interface
 * got or lost one, and is otherwise left as it is. */
bool neighbours_heard(struct neighbours *n, bool *addresses);
/* Ethernet address of the next hop towards address out of ifindex. 0; -ENOENT: not known yet, and
 * the kernel was asked to find it; -EHOSTUNREACH: the route leads elsewhere. mtu (may be NULL): that the
 * administrator gave the route, or that a router told; 0: the interface's. hop (may be NULL): its address, written on
 * success alone. */
int neighbours_resolve(struct neighbours *n, struct in_addr address, uint32_t ifindex,
		       uint8_t mac[6], uint32_t *mtu, struct in_addr *hop);

struct neighbours_route {
	struct in_addr gateway; /* 0: the address is on the link */
	struct in_addr source;
	uint32_t ifindex, mtu; /* mtu 0: the interface's */
	bool local;            /* the address is this machine's */
};
/* The two halves of that. 0, or the kernel's negative errno. */
int neighbours_route(struct neighbours *n, struct in_addr address, struct neighbours_route *route);
int neighbours_mac(struct neighbours *n, struct in_addr hop, uint32_t ifindex, uint8_t mac[6]);

/* The same for IPv6. */
struct neighbours_route6 {
	struct in6_addr gateway, source;
	uint32_t ifindex, mtu;
	bool local;
};
int neighbours_route6(struct neighbours *n, const struct in6_addr *address, struct neighbours_route6 *route);
int neighbours_mac6(struct neighbours *n, const struct in6_addr *hop, uint32_t ifindex, uint8_t mac[6]);
int neighbours_resolve6(struct neighbours *n, const struct in6_addr *address, uint32_t ifindex, uint8_t mac[6]);

/* What this machine sends out of the interface by itself comes from this address, and nothing else does. 0, also
 * if it has it; or a negative errno. */
int neighbours_set_source(struct neighbours *n, struct in_addr address, uint32_t ifindex);
#endif
