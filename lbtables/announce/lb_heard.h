/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_ANNOUNCE_LB_HEARD_H
#define FL_LBTABLES_ANNOUNCE_LB_HEARD_H
/* What the kernel's half tells the daemon's half of a received frame. It passes through a queue that ends with the daemon. */
#include "lbtables/packet/lb_addr6.h"

enum { LB_HEARD_QUEUE = 1024 };

enum lb_heard_kind {
	LB_HEARD_NOTHING,
	LB_HEARD_NEIGHBOUR_REPLY,   /* to a request of this machine */
	LB_HEARD_NEIGHBOUR_REQUEST, /* for an announced address */
	LB_HEARD_NODE,              /* by ARP or neighbour discovery */
	LB_HEARD_CLAIM,             /* a message of a holder's daemon */
	LB_HEARD_ANSWER,            /* a holder's, to a message of this node */
	LB_HEARD_QUERY,             /* a standby's */
};

enum {
	LB_QUERY_MISSES = 1 << 0,     /* the sender misses the holder, and wants to know who hears it */
	LB_QUERY_BIDS = 1 << 1,       /* it is about to take the address */
	LB_QUERY_USELESS = 1 << 2,    /* it has no usable backend for the address */
	LB_QUERY_INCOMPLETE = 1 << 3, /* it has dropped copies of the holder's flows */
	LB_QUERY_LOSSY_SHIFT = 4,     /* the upper bits count the machines that have lost one of its pings */
	LB_QUERY_LOSSY_MAX = 15,
};

/* A standby's view of one address. An age of UINT32_MAX means never. */
struct lb_query {
	uint32_t vtep_be;
	uint32_t holder_age_ms; /* since it last heard the holder itself */
	uint32_t copies_age_ms; /* since it last had all of the holder's flows */
	uint8_t flags, readiness, unserved, handicap;
};

/* The receiver of a frame sets the first two fields, and zeroes the rest. */
struct lb_heard {
	uint64_t at_ms;
	uint32_t ifindex;
	uint16_t kind;
	uint16_t entry; /* of a message */
	uint64_t mac;
	struct lb_addr6 addr; /* of a neighbour */
	struct lb_query query;
	struct {
		uint32_t index, digest;
	} revision; /* of the configuration of a node that claims */
};

/* ::ffff:a.b.c.d */
lb_inline struct lb_addr6 lb_heard_address4(uint32_t addr_be)
{
	return (struct lb_addr6){{0, (uint64_t)addr_be << 32 | 0xffff0000}};
}
#endif
