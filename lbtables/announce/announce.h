/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_ANNOUNCE_H
#define FL_LBTABLES_ANNOUNCE_ANNOUNCE_H
/*
 * The daemon's half of announcing an address (lb_announce.h, lb_announce6.h): when a node probes, takes the
 * address and announces it. Pure, and the same in a cluster and in static mode.
 *
 * Two holders are harmless, because every node forwards every packet to the same task. No holder is an
 * outage. So nothing expires: a holder keeps its address until it hears a claim that beats its own.
 */
#include "lbtables/announce/lb_announce6.h"
#include "lbtables/ip_address.h"
#include "lbtables/rules/balancing.h"

enum {
	ANNOUNCE_TICK_MS = 100,
	ANNOUNCE_READY_MS = 10000, /* the other nodes wait this long for a holder's daemon */
	ANNOUNCE_VIAS_MAX = 4096,  /* addresses times nodes: each pair takes an entry of the index */
};

/* Of one address; all zeros at first. Counts are in ticks, so a daemon that was paused concludes nothing. */
struct announce_timers {
	uint64_t heard_ms;
	uint32_t unanswered, outranking; /* a standby's */
	uint32_t probed, announce_at;    /* a holder's, as announce_state.tick */
	uint32_t pause;                  /* 0: it was no holder at the last tick */
	uint32_t challenges;
	uint8_t unserved;
};

/* Which node holds a table's tied addresses. */
enum announce_place { ANNOUNCE_NOWHERE, ANNOUNCE_HERE, ANNOUNCE_ELSEWHERE };

/* Of one table; all zeros at first. The caller sets the first three. */
struct announce_state {
	bool is_tied;    /* one node holds all addresses, as with a sync group of keepalived */
	bool is_waiting; /* for the peers' flows, so it takes no address */
	uint8_t follows; /* the place of the other family's addresses, if these must be there too */
	uint8_t place;
	bool took_over; /* in the last tick, from another node */
	uint8_t readiness;
	uint32_t tick;
	struct announce_timers timers[LB_ANNOUNCED_MAX];
};

enum { ANNOUNCE_SEND_PROBE = 1, ANNOUNCE_SEND_ANNOUNCEMENT = 2 };

/* Call it every ANNOUNCE_TICK_MS. send: for each entry, the ANNOUNCE_SEND_* frames to broadcast. */
void announce_tick(struct lb_announce *table, struct announce_state *state, uint64_t now_ms, uint8_t send[LB_ANNOUNCED_MAX]);
/* kind: one ANNOUNCE_SEND_*. */
void announce_write_frame(uint8_t frame[LB_ANNOUNCE_FRAME], const struct lb_announce *table, const struct lb_announced *entry,
			  unsigned int kind, uint64_t now_ms);
void announce_write_frame6(uint8_t frame[LB_ND_FRAME], const struct lb_announce6 *all, uint32_t entry, unsigned int kind,
			   uint64_t now_ms);

/* The holder's VTEP as far as this node knows, or 0. */
uint32_t announce_holder(const struct lb_announce *table, const struct lb_announced *entry, uint64_t now_ms);
/* Has a machine outside the cluster claimed the address lately? */
bool announce_has_foreign(const struct lb_announced *entry, uint64_t now_ms);
/* Does this standby follow a holder that no longer shares its key? */
bool announce_holder_has_other_key(const struct lb_announced *entry, uint64_t now_ms);

/* A service's announced address at index, of both families together; IPv4 comes first. Not set: there are no more. */
struct ip_address announce_address(const struct balancing *options, uint32_t index);
/* How many addresses so many nodes can announce. */
uint32_t announce_room(uint32_t nodes);

/* The different addresses that services announce, up to one too many. All zeros at first. */
struct announce_tally {
	uint32_t count;
	struct ip_address addresses[LB_ANNOUNCED_MAX + 1];
};
void announce_tally_add(struct announce_tally *tally, const struct balancing *options);
/* -EINVAL: they are too many for so many nodes. */
int announce_tally_check(const struct announce_tally *tally, uint32_t nodes, struct error *error);
#endif
