/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_SUBNETS_H
#define FL_DATAPLANE_MACHINE_SUBNETS_H
/* Finds the interface on whose subnet an address lies. */
#include <ifaddrs.h>
#include <stdbool.h>
#include <stdint.h>

struct subnet_link {
	bool is_local; /* the machine has the address itself */
	uint32_t ifindex; /* Ethernet, with ARP and a carrier, of the longest prefix; 0: there is none */
	uint8_t mac[6];
};

/* all: from getifaddrs(). */
struct subnet_link subnets_find(const struct ifaddrs *all, uint32_t addr_be);
#endif
