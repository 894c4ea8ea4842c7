/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_NETLINK_H
#define FL_AGENT_NETWORK_NETLINK_H
/*
 * Requests to change interfaces, addresses, routes and neighbours, over libmnl. A socket belongs to
 * the network namespace in which it was opened, wherever its user is later. Blocks, briefly.
 */
#include <netinet/in.h>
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
};
int netlink_add_veth(struct netlink *netlink, const struct netlink_veth *veth);
/* With its other end. */
int netlink_delete_link(struct netlink *netlink, const char *name);
int netlink_link_up(struct netlink *netlink, int interface);

/* The address alone, without the route to its subnet that the kernel would add. */
int netlink_add_address(struct netlink *netlink, int interface, struct in_addr address,
			unsigned int prefix);
/* gateway 0: on the link itself. What is there already is replaced. */
int netlink_add_route(struct netlink *netlink, int interface, struct in_addr to,
		      unsigned int prefix, struct in_addr gateway);
/* For ever, so that nobody asks for it. */
int netlink_add_neighbour(struct netlink *netlink, int interface, struct in_addr address,
			  const uint8_t mac[6]);
#endif
