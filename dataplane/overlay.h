/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OVERLAY_H
#define FL_DATAPLANE_OVERLAY_H
/*
 * Overlay networks, as this node's tasks see them. A network is its VNI: addresses and names mean
 * something on it alone, and two networks may have the same ones.
 *
 * Each list is sorted by VNI and then by address or name, without doubles, so that an apply finds
 * what has changed by going through the old one and the new one once. An interface may be one of
 * dp_mesh.tasks as well: of a task that publishes ports of its node alone.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* A network's IPv6 subnet. Its addresses end in the IPv4 ones (lbtables/overlay/lb_prefix6.h). */
struct dp_prefix6 {
	uint8_t bytes[12];
	uint32_t length; /* 0: the network has no IPv6 */
};

static inline struct in6_addr dp_address6(const struct dp_prefix6 *prefix, struct in_addr address)
{
	struct in6_addr whole;

	memcpy(whole.s6_addr, prefix->bytes, sizeof(prefix->bytes));
	memcpy(whole.s6_addr + sizeof(prefix->bytes), &address, sizeof(address));
	return whole;
}

/* A task's address on a network. */
struct dp_endpoint {
	uint32_t vni;
	struct in_addr address;
	struct in_addr vtep;   /* of the node that it runs on; 0: this one, and then: */
	const char *interface; /* the host side of its link */
	uint8_t mac[6];        /* of the task's side */
	const char *task;      /* as in struct dp_space; may be NULL */
	struct dp_prefix6 prefix6;
};

/* A service's virtual IP: a connection or a UDP flow gets one of the members as its peer, each in
 * turn. A task with more weight is listed more often. */
struct dp_vip {
	uint32_t vni;
	struct in_addr address;
	const struct in_addr
	    *members; /* endpoints that take new connections; none: who asks is refused */
	uint32_t member_count;
	uint32_t affinity_s; /* a calling task keeps its member for so long; 0: it does not */
	bool by_source;      /* by a hash of the calling task, instead of in turn */
};

/* What a name stands for: a virtual IP, or tasks. */
struct dp_name {
	uint32_t vni;
	const char *name; /* in lower case, without a dot at its end */
	const struct in_addr *addresses;
	uint32_t address_count;
	bool is_own; /* of the task or service, not one of its others: what an address is called */
	struct dp_prefix6 prefix6;
};

/* The networks that a task of this node is on. Sorted by task. */
struct dp_subnet {
	uint32_t vni;
	struct in_addr first;
	unsigned int prefix;
};
struct dp_space {
	const char *task; /* its network namespace's file in dp_options.namespaces */
	const struct dp_subnet *subnets;
	uint32_t subnet_count;
};

struct dp_overlay {
	const struct dp_endpoint *endpoints;
	uint32_t endpoint_count;
	const struct dp_vip *vips;
	uint32_t vip_count;
	const struct dp_name *names;
	uint32_t name_count;
	const struct dp_space *spaces;
	uint32_t space_count;
};
#endif
