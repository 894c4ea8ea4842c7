/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_ELECTION_H
#define FL_LBTABLES_ANNOUNCE_ELECTION_H
/*
 * The daemon's half of the election, for one family. README.md states its rules. Pure: facts, frames and the time go in, and
 * frames come out. Every ELECTION_TICK_MS the caller calls election_hear for what has arrived, election_tick, and election_send.
 *
 * Waits count ticks or answers, so a daemon that was paused concludes nothing.
 */
#include "lbtables/announce/lb_message.h"
#include "lbtables/announce/standing.h"
#include "lbtables/announce/witness.h"

enum { ELECTION_TICK_MS = 100 };

/* What the node knows by other means. */
struct election_facts {
	uint32_t node_count; /* of the other nodes */
	bool has_servers;    /* so its flows exist nowhere else until it has copied them */
	bool is_tied;        /* one node holds all addresses, as with a sync group of keepalived */
	bool is_waiting;     /* it has started, and lacks some peer's flows */
	bool is_drained;
	bool has_lost_link;  /* just now, of an address that it held */
	bool has_lost_route; /* the default one */
	bool is_alone;       /* it reaches no other node by IP */
	uint8_t handicap;    /* its unusable servers, its peers with a larger MTU, and more if no default router answers it */
	struct standing_revision revision;
	uint64_t applying_ms; /* since when it writes a later configuration than these facts are of; 0: it does not */
};

/* The same about one address. */
struct election_offer {
	uint32_t unserved;  /* services without a usable backend. Of a homed address: 1 away from home */
	bool is_useless;    /* no service has one */
	bool keeps_route;   /* some service has one, or wants its route regardless */
	uint32_t source_be; /* IPv4: the node's own address on the subnet */
};

struct election_holder {
	uint32_t term;                              /* as it took the address */
	uint32_t taken, urged, probed, announce_at; /* ticks */
	uint32_t pause; /* in ticks, after the next announcement; 0: it was no holder at the last tick */
	uint32_t challenges;
	uint32_t recovered_ticks; /* since the reason for a lowered term has ended */
	uint8_t unserved;         /* as last sent */
	uint32_t telling, told; /* how many of the link's neighbours have had their own announcement: before this tick, and after */
	uint32_t announcements; /* since the last urgent ones began */
};

struct election_standby {
	uint64_t heard_ms;        /* the last frame of a holder or a foreign machine, as of the last tick */
	uint64_t vouched_ms;      /* when another standby last heard the holder */
	uint64_t missed_ms;       /* when another one last missed it */
	uint64_t holder_asked_ms; /* the holder's last message without a claim */
	uint64_t outbid_ms;       /* the last bid that beat this node's */
	uint64_t outranked_ms;    /* since when this node outranks the holder; 0: it does not */
	uint32_t silent_ticks, outranking_ticks, bidding_ticks;
	uint32_t apart_ticks; /* of outranking a holder while another node has the other tied addresses */
	uint32_t rounds;      /* in which a witness answered and the holder did not */
	bool is_in_round;
};

struct election_address {
	struct election_offer offer; /* the caller sets it */
	uint32_t unready_tick;       /* the last in which the node had no route to export, or waited for its peers' flows */
	struct witness_link *link;   /* NULL: the node is no candidate */
	uint64_t held_ms;            /* when it last held the address */
	bool had_sound_link;
	struct election_holder holder;
	struct election_standby standby;
	uint8_t query_flags;
	uint16_t send; /* this tick's frames */
};

struct election_handover {
	uint64_t bid_ms;      /* the last bid for an address that this node holds, or has just given up */
	uint64_t taken_ms;    /* when this node last replaced a holder that sends it copies */
	uint32_t former_be;   /* that holder's VTEP */
	uint32_t patience_ms; /* for its last copies */
};

/* The last takeover from a holder whose silence a witness has confirmed. */
struct election_succession {
	uint64_t at_ms;
	uint32_t former_be;
};

/* The caller zeroes it, and keeps the first part current. */
struct election {
	struct lb_announce *table;
	struct lb_announce6 *ipv6; /* the same memory; NULL: the table is IPv4's */
	struct standing_peers peers;
	/* The other family's election, if one node must hold both. Its links then count like further links of this one. */
	struct election *partner;
	uint8_t lossy_count; /* the routers and servers that have lost a ping since is_competing was set */

	/* The results of the last tick. */
	bool took_over;    /* from another node */
	bool is_competing; /* for another node's address */
	bool is_behind;
	bool is_in_doubt, has_silent_router, has_lost_router, has_unheard_router; /* on any link */

	struct election_facts facts;
	struct standing_lag lag;
	struct election_handover handover;
	struct election_succession succession;
	uint64_t claimed_ms;                       /* when it last heard the daemon of a holder */
	struct standing_revision claimed_revision; /* the latest that a holder has had */
	uint64_t now_ms;
	uint32_t tick;
	bool was_paused; /* before this tick, and for long enough to have been replaced */
	uint8_t readiness, told_readiness;
	uint32_t link_count;
	struct election_address addresses[LB_ANNOUNCED_MAX];
	struct witness_link links[LB_ANNOUNCED_MAX];
};

/* Before the first tick, and then at least once a second. */
void election_set_facts(struct election *e, const struct election_facts *facts, uint64_t now_ms);
/* The link with this index, which it adds if need be. */
struct witness_link *election_link(struct election *e, uint32_t ifindex);

void election_hear(struct election *e, const struct lb_heard *heard);
/* One call serves both partners. */
void election_tick(struct election *e, uint64_t now_ms);
typedef void election_sender(void *context, uint32_t ifindex, const uint8_t *frame, uint32_t length);
void election_send(const struct election *e, election_sender *send, void *context);
/* After election_send, which a busy machine may have delayed. */
void election_note_sent(struct election *e, uint64_t now_ms);

/* Is the node to export the route of an entry? is_exported: it does now. */
bool election_exports(const struct election *e, uint32_t entry, bool is_exported);
/* Is the node to send packets on to the holder? The kernel may yield between two ticks, so this needs none. */
bool election_relays(const struct election *e);
/* Until this time a standby may relieve the node at any moment, and then waits for its next scan of the flows. */
uint64_t election_hands_over_until(const struct election *e);
/* Is the node to open no UDP flow, because the former holder may have it? The answer follows e->peers, and needs no tick. */
bool election_awaits_last_copies(const struct election *e, uint64_t now_ms);
#endif
