/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_LINKS6_H
#define FL_AGENT_NETWORK_LINKS6_H
/*
 * IPv6 on a task's links to networks with --ipv6. The next hops are fixed neighbours, so no link needs neighbour discovery:
 *
 *	the subnet  via fe80::2, a MAC address that nobody has: the node's stack drops what the data plane does not take
 *	default     via fe80::1, the node's end; on one link alone, the way out. IPv6 is off at the node's end of the others
 */
#include "agent/network/netlink.h"
#include "agent/network/network.h"

enum { LINKS6_MTU_MIN = 1280 }; /* RFC 8200 section 5 */

/* "fd00:1::/64", of at most 96 bits. Anything else, also NULL, gives none. */
struct dp_prefix6 links6_parse_prefix(const char *subnet);
/* The task's address, or "" on a link without IPv6. Returns text. */
char *links6_address_text(const struct network_link *link, char text[INET6_ADDRSTRLEN]);
/* The first link with IPv6 that is not internal; -1: none. */
int links6_way_out(const struct network_plan *plan);

/* Both ends of a link that is up. */
struct link6_ends {
	struct netlink *task, *node;
	int task_index, node_index;
	const char *node_name;
	const uint8_t *node_mac;
};
/* Does nothing on a link without IPv6. 0 or a negative errno. */
int links6_add(const struct network_plan *plan, unsigned int number, const struct link6_ends *ends);
#endif
