/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_TYPES_H
#define FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_TYPES_H
/* What lb_port_share.h reads, and lbtables/loans/ writes. That folder's README has the terms. */
#include <stdint.h>

enum {
	LB_SHARE_PORTS = 64512, /* of a source that the node's own sockets do not use */
	LB_LOAN_STRIPES = 32,
	LB_LOAN_TARGETS = 64,
	LB_LOAN_ROWS = 7, /* of marks: as many as fit one frame between the nodes */
	LB_LOAN_WORDS = LB_LOAN_ROWS * LB_SHARE_PORTS / 64,
	LB_LOAN_PEERS_MAX = 15,
	LB_LOAN_NODES_SHIFT = 16, /* a set of nodes: how many there are in all << 16 | a bit for each rank */
};

struct lb_port_range {
	uint32_t first, count;
};

/* What the next daemon must know. */
struct lb_loan_memory {
	uint64_t targets;       /* as last stated */
	uint32_t has_lost;      /* a peer has rebooted or left during the present doubt */
	uint32_t has_caught_up; /* a doubt has ended since the boot */
	struct lb_loan_member {
		uint64_t id;       /* of its tables; 0: not met yet */
		uint64_t lends_ms; /* until then its share may have flows that it has forgotten */
		uint32_t vtep_be;  /* 0: the entry is free */
		uint32_t reserved;
	} members[LB_LOAN_PEERS_MAX];
};

/* For the UDP servers of one family. All zeros: the node keeps to its share, and has all of it. */
struct lb_loans {
	/* The data plane writes these two. */
	uint64_t short_targets;
	uint32_t turn; /* it borrows in the stripe turn % LB_LOAN_STRIPES */

	uint32_t last_turn;
	uint64_t granted_targets;
	uint32_t lenders;    /* a set of nodes, with this one */
	uint32_t until_tick; /* the grant ends by itself, because the daemon may */
	uint32_t offerers;   /* for views: the set that would lend */

	/* The ports that peers may be using. */
	uint32_t claimed_stripes;
	uint64_t claimed_targets;
	uint64_t marks[LB_LOAN_WORDS];

	struct lb_loan_memory memory;
};

struct lb_port_loans {
	struct lb_loans families[2]; /* IPv4, IPv6 */
};
_Static_assert(sizeof(struct lb_loans) == 48 + 8 * LB_LOAN_WORDS + 376, "the layout is pinned");

/* Of a service with so many shares: a bit for each that belongs to a node of the set. */
static inline uint32_t lb_loan_shares(uint32_t set, uint32_t shares)
{
	const uint32_t nodes = (set >> LB_LOAN_NODES_SHIFT) % 32, ranks = (uint16_t)set;

	if (shares == nodes)
		return ranks;
	/* The service has fewer directors, and ranks of its own. */
	if (shares < nodes && ranks == (1U << nodes) - 1)
		return (1U << shares) - 1;
	return 0;
}
#endif
