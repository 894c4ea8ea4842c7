/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_CONNTRACK_H
#define FL_DATAPLANE_MACHINE_CONNTRACK_H
/* Reads netfilter's connections in the thread's network namespace. The kernel walks its whole table, so not on an event loop. */
#include <stdint.h>

struct conntrack_tuple {
	uint32_t saddr_be, daddr_be;
	uint16_t sport_be, dport_be;
	uint8_t proto;
};

struct conntrack_flow {
	struct conntrack_tuple original, reply;
};

/* Visits the IPv4 flows of UDP, and of TCP that has not been closed by both sides. 0 or a negative errno. */
int conntrack_each(void (*visit)(void *context, const struct conntrack_flow *flow), void *context);
#endif
