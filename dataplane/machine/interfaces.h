/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_INTERFACES_H
#define FL_DATAPLANE_MACHINE_INTERFACES_H
/* The interfaces on which others reach the node's own addresses, besides the uplink. */
#include <stdbool.h>
#include <stdint.h>

enum { INTERFACES_MAX = 64 };

struct interface {
	uint32_t ifindex;
	uint32_t raw; /* 1: it has no Ethernet */
};
struct interfaces {
	struct interface at[INTERFACES_MAX];
	uint32_t count;
};

/* All that are up and have an IPv4 or a routable IPv6 address, but loopback and for the uplink; at most
 * INTERFACES_MAX, in the order of their numbers. 0, or a negative errno. */
int interfaces_read(uint32_t uplink, struct interfaces *out);
bool interfaces_have(const struct interfaces *all, uint32_t ifindex);
#endif
