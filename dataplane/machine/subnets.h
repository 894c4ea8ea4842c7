/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_SUBNETS_H
#define FL_DATAPLANE_MACHINE_SUBNETS_H
/* Finds the interface on whose subnet an address lies. */
#include <ifaddrs.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/ip_address.h"

struct subnet_link {
	bool is_local;    /* the machine has the address itself */
	uint32_t ifindex; /* Ethernet, with ARP and a carrier, of the longest prefix; 0: there is none */
	uint8_t mac[6];
	struct in6_addr source; /* IPv6: the interface's own address on the subnet */
	uint32_t source_be;     /* the same for IPv4 */
};

/* all: from getifaddrs(). */
struct subnet_link subnets_find(const struct ifaddrs *all, uint32_t addr_be);
struct subnet_link subnets_find6(const struct ifaddrs *all, const struct in6_addr *address);

/* What an address is in the subnets of all interfaces, with a carrier or without. Where subnets overlap, the last of these wins. */
enum subnet_role {
	SUBNET_OUTSIDE,
	SUBNET_FIRST, /* the network's own, or in IPv6 its routers' */
	SUBNET_BROADCAST,
	SUBNET_HOST,
};
enum subnet_role subnets_role(const struct ifaddrs *all, struct ip_address address);
#endif
