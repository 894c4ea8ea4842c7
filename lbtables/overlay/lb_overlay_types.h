/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_OVERLAY_TYPES_H
#define FL_LBTABLES_OVERLAY_LB_OVERLAY_TYPES_H
/*
 * Overlay networks' tables, as they lie in memory: hash maps in BPF, whose entries are replaced as a
 * whole. Fields that end in _be are in network order, VNIs as they stand in the VXLAN header
 * (VNI << 8): keys then sort by their bytes as their numbers do.
 *
 *   links[interface] --> VNI, address of the task there
 *   endpoints[VNI, address] --> a task here or elsewhere, one that is gone, a virtual IP
 *   members[VNI, virtual IP, 0 ..] --> a task's address
 *   subnets[network namespace, address] --> VNI: which network a task's program means
 *   near[address] --> may it be on an overlay network at all?
 */
#include <stdint.h>

#include "lbtables/packet/lb_bytes.h"

#define LB_VNI_BE(vni) LB_BE32((uint32_t)(vni) << 8)

/* An address on an overlay network. Two networks may have the same ones. */
struct lb_endpoint_key {
	uint32_t vni_be;
	uint32_t addr_be;
};

enum lb_endpoint_kind {
	LB_ENDPOINT_HERE = 1,
	LB_ENDPOINT_ELSEWHERE,
	LB_ENDPOINT_GONE, /* was a task's: who still sends there is told at once */
	LB_ENDPOINT_VIP,
	LB_ENDPOINT_PREFIX6, /* at LB_GATEWAY6_BE, on a network with IPv6 (ipv6/lb_prefix6.h) */
};
#define LB_GATEWAY6_BE LB_BE32(1U)

/* The protocols in which a task has had flows to virtual IPs (lb_vip_flow.h). The data plane sets these bits itself. */
enum { LB_TRANSLATES_TCP = 1, LB_TRANSLATES_UDP = 2 };

struct lb_endpoint {
	uint32_t kind; /* enum lb_endpoint_kind */
	union {
		uint32_t ifindex; /* HERE: the host side of its link */
		uint32_t vtep_be; /* ELSEWHERE: of its node */
		uint32_t members; /* VIP: how many there are */
		uint32_t prefix_length; /* PREFIX6: of the subnet, at most 96 */
	};
	union {
		uint32_t hop_be; /* ELSEWHERE: next hop towards the node; 0: the kernel finds it */
		uint32_t turn;   /* VIP: counts up with each connection */
		uint32_t caller; /* HERE: its namespace's cookie, for sh and affinity */
		uint32_t prefix_low_be; /* PREFIX6: bytes 8 to 11 */
	};
	union {
		struct {
			uint8_t mac[6]; /* HERE, ELSEWHERE: the task's */
			uint8_t reserved;
			uint8_t translates; /* HERE: LB_TRANSLATES_* */
		};
		struct { /* VIP */
			uint32_t affinity_s; /* 0: none */
			uint32_t by_source;  /* not 0: by a hash of the calling task, instead of in turn */
		};
		uint32_t prefix_high_be[2]; /* PREFIX6: bytes 0 to 7 */
	};
};
_Static_assert(sizeof(struct lb_endpoint) == 20, "no padding: entries are compared as bytes");

struct lb_member_key {
	struct lb_endpoint_key vip;
	/* Below lb_endpoint.members. Each member is also listed under its address, which is higher. */
	uint32_t index_be;
};

/* A task's link to an overlay network, by its host side's interface. */
struct lb_link {
	uint32_t vni_be;
	uint32_t addr_be;       /* the only one that the task may send from */
	uint8_t gateway_mac[6]; /* the host side's own */
	uint8_t reserved;
	uint8_t translates; /* LB_TRANSLATES_* */
};
_Static_assert(sizeof(struct lb_link) == 16, "no padding: entries are compared as bytes");

/* Of a trie: the longest prefix counts. */
struct lb_subnet_key {
	uint32_t bits;         /* LB_SUBNET_BITS and the subnet's own */
	uint32_t namespace[2]; /* its cookie */
	uint32_t addr_be;
};
enum { LB_SUBNET_BITS = 64 };

enum {
	LB_ENDPOINTS_MAX = 1 << 17, /* on the networks that tasks of this node are on */
	LB_MEMBERS_MAX = 1 << 17,
	LB_VIP_COUNTS_MAX = 1 << 13, /* members that this node's tasks have connected to */
	LB_LINKS_MAX = 1 << 15,
	LB_SUBNETS_MAX = 1 << 16,
	/* One bit for each 65,536 addresses, 64 in a word. */
	LB_NEAR_WORDS = 1 << 10,
};

/* The word and the bit of an address. */
lb_inline uint32_t lb_near_word(uint32_t addr_be)
{
	return LB_BE32(addr_be) >> 22;
}
lb_inline uint64_t lb_near_bit(uint32_t addr_be)
{
	return 1ULL << (LB_BE32(addr_be) >> 16 & 63);
}
#endif
