/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_STANDING_H
#define FL_LBTABLES_ANNOUNCE_STANDING_H
/* How fit a node is to attract an address's traffic, beside its peers. Pure. */
#include "lbtables/announce/announce.h"
#include "lbtables/announce/revision.h"

enum {
	STANDING_PEERS_MAX = 15,
	STANDING_FRESH_MS = 1700, /* a peer scans its flows at least this often */
	/* The tag's `unserved` is a count plus these penalties, so nodes of earlier releases rank by them too. */
	STANDING_UNSERVED_MAX = 31,
	STANDING_LOST_ROUTE = 32,
	STANDING_BEHIND = 64,
	STANDING_IN_DOUBT = 128,
};

/* A node from which this one gets copies of flows. */
struct standing_peer {
	uint32_t vtep_be;
	uint32_t mtu;                      /* of its uplink; 0: unknown */
	bool has_no_daemon;                /* its machine refuses the channel */
	bool is_incomplete;                /* this node has dropped some */
	bool has_left;                     /* the configuration, which it may not know */
	uint64_t copied_ms;                /* when this node last had all its flows; 0: never */
	struct standing_revision revision; /* zeros: it could not serve in this node's place */
};

struct standing_peers {
	uint32_t count;
	struct standing_peer at[STANDING_PEERS_MAX];
};

/* NULL: the node gets no copies from there. */
const struct standing_peer *standing_peer(const struct standing_peers *peers, uint32_t vtep_be);

/* The revision that the node has yet to reach. All zeros at first. */
struct standing_lag {
	uint64_t index, since_ms;
};

/* For how long a node at `index` has been behind. later_index 0: no other node has a later configuration. */
uint64_t standing_follow_lag(struct standing_lag *lag, uint64_t index, uint64_t later_index, uint64_t now_ms);
/* Has a live peer had a later configuration for longer than a change takes to spread? Call it at least once a second. */
bool standing_is_behind(struct standing_lag *lag, struct standing_revision own, const struct standing_peers *peers,
			uint64_t now_ms);

/* Could another node with the same flows serve better? */
bool standing_is_flawed(const struct lb_query *bid);
/* Which of two bidders is to take an address? name: what both hash to break a tie. */
bool standing_outbids(const struct lb_query *bid, const struct lb_query *other, uint32_t name);
#endif
