/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_VIP_TYPES_H
#define FL_LBTABLES_OVERLAY_LB_VIP_TYPES_H
/* The table of flows to virtual IPs (lb_vip_flow.h), as it lies in memory. */
#include "lbtables/lb_types.h"

struct lb_vip_tuple {
	uint32_t saddr_be, daddr_be;
	uint16_t sport_be, dport_be;
};

/*   scope  31                           2     1       0
 *         | ifindex of the client's link | inbound | UDP |
 *
 * The link stands for the network too, and a new task with an old task's address inherits no flow. */
enum { LB_VIP_SCOPE_UDP = 1, LB_VIP_SCOPE_INBOUND = 2, LB_VIP_SCOPE_SHIFT = 2 };
struct lb_vip_key {
	uint32_t scope;
	struct lb_vip_tuple tuple; /* of a packet before translation */
};

enum {
	LB_VIP_ACK = 1, /* TCP flags of the packets that matched this entry */
	LB_VIP_FIN = 2,
	LB_VIP_RST = 4,
	LB_VIP_PEER_SHIFT = 3, /* the same three for the other direction */
	LB_VIP_ANSWERS = 64,   /* the entry translates answers */
};
struct lb_vip_entry {
	struct lb_vip_tuple to;
	uint32_t used; /* lb_vip_now */
	uint32_t state;
};
_Static_assert(sizeof(struct lb_vip_key) == 16 && sizeof(struct lb_vip_entry) == 20, "pinned");

/* One packet's lookup. */
struct lb_vip_query {
	struct lb_vip_key key;
	struct lb_vip_tuple to; /* the result */
	struct lb_fragment_key datagram;
	uint32_t vni_be;
	uint32_t now;
	uint8_t result; /* enum lb_vip_result */
	bool is_valid;  /* TCP, UDP or an ICMP error about them */
	bool fragment_first, fragment_later;
	uint8_t flags; /* LB_VIP_ACK, _FIN and _RST */
	bool opens;    /* a SYN */
	bool is_error; /* an ICMP error: it neither makes nor renews a flow */
	bool to_vip;
	bool scheduled; /* out: the packet has given its flow a backend */
};

enum {
	LB_VIP_ENTRIES_MAX = 1 << 17,                 /* two for each flow */
	LB_VIP_QUEUE_MAX = LB_VIP_ENTRIES_MAX + 4096, /* each CPU may overshoot the table's size by one */
	LB_VIP_DIRECT_SLOTS = 1 << 14,
};
#endif
