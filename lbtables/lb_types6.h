/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_LB_TYPES6_H
#define FL_LBTABLES_LB_TYPES6_H
/* The tables that only a node with IPv6 has, and the scratch space for an IPv6 packet (README.md). */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_packet.h"

enum {
	LB_ADDRESSES6_MAX = 1 << 13, /* of all nodes and services; id 0 means "none" */
	LB_ADDRESS6_HINTS = 256,
	LB_LISTENERS6 = 512,
	LB_ALIAS6_MAX = 15,   /* the alias index of an IPv6 flow leaves its top bit to LB_FLOW_TRANSLATED */
	LB_ACCESS6_CELLS = 3, /* entries of the access table that one IPv6 row takes */
	LB_FRAGMENT6_LEN = 8,
	LB_IP6_GROWTH = 20,                /* over an IPv4 header */
	LB_EXTENSIONS_MAX = 4,             /* headers before the transport header (RFC 8504 section 5.3 allows a limit) */
	LB_HEADER6_MAX = LB_IP6_LEN + 128, /* with them */
	/* The longest headers that the decision reads, from the outer Ethernet header on. */
	LB_HEADERS6_MAX = LB_OUTER_LEN + LB_ETH_LEN + LB_HEADER6_MAX + LB_ICMP_LEN + LB_IP6_LEN + LB_FRAGMENT6_LEN + 8,
	LB_MTU6_MIN = 1280,              /* RFC 8200 section 5 */
	LB_QUOTE6_MAX = LB_IP6_LEN + 64, /* of a packet in its ICMPv6 error: enough for a QUIC connection ID */
	LB_SIDE_IPV6 = 0x80,             /* in lb_fragment_key.side */
};

/* The task gets this TCP flow by IPv4. A UDP flow has no such bit, because it follows the task's sockets. */
#define LB_FLOW_TRANSLATED (1U << 31)
/* The same in the task's id of a fragment's note, and of a frame that XDP hands to tc. */
enum { LB_TASK_TRANSLATED = LB_TASKS_MAX };

/* As it lies in a packet. */
struct lb_addr6 {
	uint64_t half[2];
};

/* A client's pseudo address is a keyed hash in 240.0.0.0/6. Flow keys hold it, and an IPv4 task sees it. */
enum { LB_PSEUDO_FIRST_BYTE = 240, LB_PSEUDO_BITS = 6 };
lb_inline bool lb_is_pseudo(uint32_t addr_be)
{
	return (uint8_t)addr_be >> (8 - LB_PSEUDO_BITS) == LB_PSEUDO_FIRST_BYTE >> (8 - LB_PSEUDO_BITS);
}

/* A frontend address's handle is its id in 0.246.0.0/16. Vias, frontend lists and access rules hold it. */
#define LB_HANDLE_BE LB_BE32(0x00f60000U)
lb_inline uint32_t lb_handle(uint32_t id)
{
	return LB_HANDLE_BE | (uint32_t)lb_swap16((uint16_t)id) << 16;
}
lb_inline uint32_t lb_handle_id(uint32_t handle_be)
{
	return lb_swap16((uint16_t)(handle_be >> 16));
}
lb_inline bool lb_is_handle(uint32_t addr_be)
{
	return (uint16_t)addr_be == LB_HANDLE_BE;
}

/* An address of the mesh. An entry outlives its use, because flows may still name its handle. */
struct lb_address6 {
	struct lb_addr6 addr;
	uint32_t flags;     /* LB_ADDRESS6_* */
	uint32_t listed_at; /* the writer's: next_address when it was last listed; 0: its id is free */
};
enum {
	LB_ADDRESS6_OWN = 1 << 0,  /* this node takes packets for it */
	LB_ADDRESS6_NODE = 1 << 1, /* some node does: access rules and rate limits exempt it as a source */
	LB_ADDRESS6_ANNOUNCED = 1 << 2,
};

/* One entry. Each field may change on its own. */
struct lb_config6 {
	uint32_t flow_mask;
	uint16_t flags;                    /* LB_CONFIG_FLOWS_GROW and _SHRINK, of the IPv6 flow table */
	uint16_t next_address;             /* the writer's: ids are used in turn */
	uint16_t hints[LB_ADDRESS6_HINTS]; /* by lb_address6_hint: an own address's id, which saves the index lookup */
	uint64_t reserved[7];
	/* Written by the data plane: | task | udp | target port | tick (31) | listens on IPv4 alone | */
	uint64_t listeners[LB_LISTENERS6];
};

/* Beside struct lb_settings, at the same index: the prefix lengths for IPv6 clients. */
struct lb_settings6 {
	uint8_t source_prefix, rate_prefix;
	uint8_t reserved[6];
};

/* A flow's client is written and read between the two stores and loads of its key, like its value. */
struct lb_flow_bucket6 {
	struct lb_flow_bucket flows;
	struct lb_addr6 client[LB_WAYS];
};
_Static_assert(sizeof(struct lb_flow_bucket6) == 256, "32 bytes a flow");

struct lb_spilled6 {
	uint64_t value;
	struct lb_addr6 client;
};

/* A new front for a packet. The target replaces the packet's first bytes by it, and sets the EtherType. */
struct lb_front {
	uint8_t bytes[LB_IP6_LEN + 8 + LB_QUOTE6_MAX] __attribute__((aligned(8)));
	uint16_t length, replaces;
	bool ends; /* the rest of the packet is dropped */
	bool udp;
	uint16_t l4_check;  /* offset of a checksum behind the front that has to take in addr_diff; 0: none */
	uint16_t addr_diff; /* a folded sum */
};

/* An IPv6 header and ports, for the task's kernel. From client on it is laid out as struct bpf_sock_tuple. */
struct lb_tuple6 {
	uint8_t version, unused[7];
	struct lb_addr6 client, task;
	uint16_t client_port_be, port_be;
};

/* This CPU's current IPv6 packet. The slow path reads it in place of the frame. */
struct lb_packet6 {
	struct lb_addr6 client, frontend;    /* of a task's own packet: the task's address in place of the frontend */
	uint64_t client_fold, frontend_fold; /* lb_addr6_fold */
	uint32_t pseudo_be;
	uint32_t handle_be; /* 0: the frontend is no address of the mesh */
	uint32_t fragment_id_be;
	uint16_t fragment_be;   /* offset and M bit; 0: not a fragment */
	uint16_t total;         /* with the IPv6 header */
	uint16_t header;        /* offset of the transport header */
	uint16_t quoted_header; /* the same within an ICMPv6 error's quote; 0: no error about TCP or UDP */
	uint8_t proto, quoted_proto;
	bool valid; /* false: malformed, and all else is undefined */
	bool own;   /* the frontend is this node's */
	bool reply; /* the packet goes to the client */

	bool translated;             /* the task gets the packet by IPv4; during a socket lookup: it asks by IPv4 */
	bool collides;               /* the arrival's value is of another client with the same pseudo address */
	uint32_t header_diff;        /* for an skb's running checksum: what the decision has changed in place */
	struct lb_addr6 flow_client; /* of the flow that was last read, or is about to be written */
	struct lb_addr6 evicted_client;
	struct lb_spilled6 spilled;
	struct lb_tuple6 tuple;
	struct lb_front front;
};
#endif
