/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_NETLINK_H
#define FL_AGENT_NETWORK_NETLINK_H
/*
 * Requests to change interfaces, addresses, routes and neighbours, over libmnl. A socket belongs to
 * the network namespace in which it was opened, wherever its user is later. Blocks, briefly.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/machine/netlink_client.h"

enum { NETLINK_REQUEST_MAX = 1024 };

struct netlink {
	struct netlink_client client;
	char bytes[NETLINK_REQUEST_MAX] __attribute__((aligned(8)));
};

/* In the thread's network namespace. 0 or a negative errno. */
int netlink_open(struct netlink *netlink);
void netlink_close(struct netlink *netlink);

/* The peer is in the namespace of which peer_ns is a descriptor, and has yet to be brought up: the
 * kernel makes it before it has anything to be joined to. */
struct netlink_veth {
	const char *name, *peer_name;
	const uint8_t *mac, *peer_mac; /* 6 bytes each */
	uint32_t mtu;
	int peer_ns;
	int index; /* 0: the kernel chooses */
};
int netlink_add_veth(struct netlink *netlink, const struct netlink_veth *veth);
/* With its other end. */
int netlink_delete_link(struct netlink *netlink, const char *name);
int netlink_link_up(struct netlink *netlink, int interface);

/* With its broadcast address and connected route. A prefix of 32 has the scope of the link. One that is there stays. */
int netlink_add_address(struct netlink *netlink, int interface, struct in_addr address,
			unsigned int prefix);

struct netlink_route {
	int interface;
	struct in_addr to, gateway; /* gateway 0: on the link itself */
	unsigned int prefix;
	uint8_t table;
};
/* What is there already is replaced. */
int netlink_add_route(struct netlink *netlink, struct netlink_route route);
int netlink_delete_route(struct netlink *netlink, struct netlink_route route);

struct netlink_rule {
	uint32_t priority;
	struct in_addr from, to; /* 0: any */
	bool sent;               /* only packets of the namespace's own sockets */
	uint8_t table;
};
int netlink_add_rule(struct netlink *netlink, struct netlink_rule rule); /* -EEXIST */
int netlink_delete_rule(struct netlink *netlink, struct netlink_rule rule);

/* For ever, so that nobody asks for it. */
int netlink_add_neighbour(struct netlink *netlink, int interface, struct in_addr address,
			  const uint8_t mac[6]);

/* Without duplicate address detection, and without a route. */
int netlink_add_address6(struct netlink *netlink, int interface, const struct in6_addr *address, unsigned int prefix,
			 bool deprecated);
struct netlink_route6 {
	int interface;
	struct in6_addr to;
	unsigned int prefix;
	const struct in6_addr *gateway, *source; /* may be NULL */
};
/* In the main table. */
int netlink_add_route6(struct netlink *netlink, const struct netlink_route6 *route);
int netlink_add_neighbour6(struct netlink *netlink, int interface, const struct in6_addr *address, const uint8_t mac[6]);
#endif
