/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_NEIGHBOURS_H
#define FL_DATAPLANE_MACHINE_NEIGHBOURS_H
/* Where other nodes are from here: routes and neighbours, by netlink. */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/ip_address.h"

struct neighbours;

/* A socket that hears of changes to routes, rules, neighbours, links and own addresses. NULL without
 * memory or sockets. */
struct neighbours *neighbours_open(void);
void neighbours_close(struct neighbours *n);
int neighbours_fd(const struct neighbours *n);
/* Reads what was heard; true if something changed. addresses (may be NULL) is set if an interface
 * got or lost one, or a route of routes.h was deleted, and is otherwise left as it is. */
bool neighbours_heard(struct neighbours *n, bool *addresses);
/* Counts the events heard so far that may have changed a route or a rule. */
uint64_t neighbours_route_changes(const struct neighbours *n);
/* Ethernet address of the next hop towards address out of ifindex. 0; -ENOENT: not known yet, and
 * the kernel was asked to find it; -EHOSTUNREACH: the route leads elsewhere. mtu (may be NULL): that the
 * administrator gave the route, or that a router told; 0: the interface's. hop (may be NULL): its address, written on
 * success alone; 0 for an IPv6 next hop. */
int neighbours_resolve(struct neighbours *n, struct in_addr address, uint32_t ifindex,
		       uint8_t mac[6], uint32_t *mtu, struct in_addr *hop);
int neighbours_resolve6(struct neighbours *n, const struct in6_addr *address, uint32_t ifindex, uint8_t mac[6]);

enum { NEIGHBOURS_PATHS_MAX = 16 };

struct neighbours_route {
	struct ip_address gateway; /* not set: the address is on the link. It may be IPv6 in an IPv4 route (RFC 8950) */
	struct ip_address source;
	uint32_t ifindex, mtu; /* mtu 0: the interface's */
	bool local;            /* the address is this machine's */
	bool encapsulates;     /* as with `ip route add ... encap` */
	/* Of neighbours_match alone. */
	uint8_t prefix, path_count;
	uint32_t paths[NEIGHBOURS_PATHS_MAX]; /* the interfaces of all next hops */
};
/* The two halves of resolving. from: an own address, or not set. 0, or the kernel's negative errno. */
int neighbours_route(struct neighbours *n, struct ip_address to, struct ip_address from, struct neighbours_route *route);
int neighbours_mac(struct neighbours *n, struct ip_address hop, uint32_t ifindex, uint8_t mac[6]);
/* The table's entry that neighbours_route would use. */
int neighbours_match(struct neighbours *n, struct ip_address to, struct ip_address from, struct neighbours_route *route);
/* Passes each unicast entry of a family's neighbour table to `take`. mac NULL: it is not resolved. */
typedef void neighbours_taker(void *context, uint32_t ifindex, struct ip_address address, const uint8_t *mac);
int neighbours_list(struct neighbours *n, bool ipv6, neighbours_taker *take, void *context);
/* What the routing rules of both families select by: LB_ROUTING_RULES. It asks the kernel only after a change was heard. */
uint16_t neighbours_rules(struct neighbours *n);

/* What this machine sends out of the interface by itself comes from this address, and nothing else does. 0, also
 * if it has it; or a negative errno. */
int neighbours_set_source(struct neighbours *n, struct in_addr address, uint32_t ifindex);
#endif
