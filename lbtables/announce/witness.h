/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_WITNESS_H
#define FL_LBTABLES_ANNOUNCE_WITNESS_H
/*
 * Whether one of the node's links works. Silence from a holder cannot tell a standby which of the two has failed, so each node
 * probes a witness: a neighbour that is no node. The default router is the first choice. Pure.
 */
#include "lbtables/announce/announce.h"

enum {
	WITNESSES_MAX = 8,
	WITNESS_NODES_MAX = 32,
	WITNESS_NEIGHBOURS_MAX = 256,
	WITNESS_STREAK = 8, /* answers in a row, after which a link is sound */
};

struct witness {
	struct ip_address address; /* not set: the slot is free */
	uint64_t mac;              /* 0: not known */
	uint64_t probed_ms, answered_ms;
	uint8_t misses; /* in a row */
	uint8_t probes;
	bool is_sought; /* its last probe was a broadcast, which a switch may answer in its name */
};

/* One that may have the holder's MAC in its cache. */
struct witness_neighbour {
	struct ip_address address;
	uint64_t mac;
};

/* Another node on the link. */
struct witness_node {
	uint64_t mac, heard_ms;
	uint64_t missed_ms; /* when it last missed a holder */
};

/* All zeros at first, but for ifindex. */
struct witness_link {
	uint32_t ifindex;
	struct witness witnesses[WITNESSES_MAX];
	struct witness_node nodes[WITNESS_NODES_MAX];
	struct witness_neighbour neighbours[WITNESS_NEIGHBOURS_MAX];
	uint32_t neighbour_count, replaced_neighbours;
	struct witness *router;
	struct witness *probed, *retried;          /* whom this tick probes; the second is the router, beside another witness */
	uint64_t heard_ms;                         /* any frame that the switch cannot have made */
	uint64_t answered_ms;                      /* a witness */
	uint64_t exchanged_ms, exchanges_since_ms; /* round trips with other nodes: the last, and the first after a gap */
	uint32_t tick, streak;
	uint32_t probing_ticks; /* a bit for each of the last ticks that had a probe */
	uint32_t silent_ticks, silent_router_ticks, silent_nodes_ticks;
	bool has_answer;   /* to the open probe */
	bool is_confirmed; /* the last tick's probe has had its answer */
	bool was_sound;
	bool had_router; /* that answered; it may have been another one */
	bool is_blind;   /* it has no witness, and so counts as sound */
};

/* Offers a neighbour as a witness. mac 0: it is not resolved. */
void witness_add(struct witness_link *link, struct ip_address address, uint64_t mac, bool is_router);
void witness_remove(struct witness_link *link, struct witness *witness);
void witness_hear(struct witness_link *link, const struct lb_heard *heard);
/* The frame's sender misses a holder that this node misses too. */
void witness_note_missing(struct witness_link *link, const struct lb_heard *heard);
/* The frame proves that another node hears this one. */
void witness_note_round_trip(struct witness_link *link, const struct lb_heard *heard);

/* Judges the last tick's probe, and plans the regular one. has_peers false: the node needs no witness. */
void witness_tick(struct witness_link *link, bool has_peers, uint64_t now_ms);
/* Asks for a probe in this tick. False: the witnesses have long been silent, and it is not their turn. */
bool witness_hurry(struct witness_link *link, uint64_t now_ms);
/* Instead of a tick, while the link has no carrier. */
void witness_pause(struct witness_link *link);

static inline bool witness_is_sound(const struct witness_link *link)
{
	return link->is_blind || link->streak >= WITNESS_STREAK;
}

/* The link was sound once, and is not now. */
bool witness_is_in_doubt(const struct witness_link *link);
/* The link is in doubt, and dead witnesses do not explain that. */
bool witness_is_cut_off(const struct witness_link *link, uint64_t now_ms);
/* Have its probes used most of the ARP frames that a switch allows in a second? */
bool witness_is_busy(const struct witness_link *link);
bool witness_has_lost_all(const struct witness_link *link);
/* The router is silent if it does not answer, and lost if it once did. */
bool witness_has_silent_router(const struct witness_link *link);
bool witness_has_lost_router(const struct witness_link *link);
/* The link has a router, and none has answered this daemon yet. */
bool witness_has_unheard_router(const struct witness_link *link);
bool witness_has_lost_nodes(const struct witness_link *link);
/* How many other nodes miss a holder now. */
uint32_t witness_count_missing(const struct witness_link *link, uint64_t now_ms);
#endif
