/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_NEXT_HOP_H
#define FL_DATAPLANE_DPDK_NEXT_HOP_H
/*
 * Ethernet addresses on the way to a client, by its address, for replies that come back through
 * this node. A cache of what the kernel's routes and neighbours say: the forwarder only reads, one
 * thread writes.
 */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/lb_types6.h"

/* In place of an IPv4 address that a frame waits for: the frame's own IPv6 destination. */
enum { NEXT_HOP_IPV6 = 0 };

struct next_hop {
	uint8_t dst[6], src[6];
	uint32_t mtu; /* of the route; 0: the uplink's */
};

struct next_hops;

/* count: entries of each family. NULL: rte_errno says why. */
struct next_hops *next_hops_open(uint32_t count);
void next_hops_close(struct next_hops *n);

/* Lcores: the way, to be used before the lcore's next quiescent state; NULL: not known. */
const struct next_hop *next_hops_find(const struct next_hops *n, uint32_t addr_be);
const struct next_hop *next_hops_find6(const struct next_hops *n, const struct lb_addr6 *addr);

/* An lcore begins to read, and says when it reads nothing. */
void next_hops_reader(struct next_hops *n, unsigned int lcore);
void next_hops_quiescent(struct next_hops *n, unsigned int lcore);
void next_hops_reader_gone(struct next_hops *n, unsigned int lcore);

/* The writer. hop NULL: forget it. 0; -ENOSPC: full, nothing changed. */
int next_hops_set(struct next_hops *n, uint32_t addr_be, const struct next_hop *hop);
int next_hops_set6(struct next_hops *n, const struct lb_addr6 *addr, const struct next_hop *hop);
#endif
