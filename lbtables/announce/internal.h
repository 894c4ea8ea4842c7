/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_INTERNAL_H
#define FL_LBTABLES_ANNOUNCE_INTERNAL_H
#include "lbtables/announce/election.h"
#include "lbtables/packet/lb_hash.h"

enum {
	HEARTBEAT_TICKS = 2, /* between a holder's probes, and between a standby's queries */
	OVERDUE_MS = 250,
	DEAD_MS = 550,
	/* A holder that may be cut off lowers its term to one of the first three, and so loses against one that is less so. */
	TERM_WITHOUT_WITNESS = 1,
	TERM_WITHOUT_ROUTER = 2,
	TERM_WITHOUT_STANDBY = 3,
	TERM_FIRST = 4,
};

/* For election_address.send. */
enum {
	SEND_ANNOUNCEMENT = 1 << 0,
	SEND_PROBE = 1 << 1,         /* by ARP or neighbour discovery */
	SEND_BROADCAST = 1 << 2,     /* a message to all */
	SEND_QUERY = 1 << 3,         /* a message to the holder */
	SEND_BURST = 1 << 4,         /* many of those */
	SEND_NO_TERM = 1 << 5,       /* a holder's frames only ask */
	SEND_TO_ROUTER = 1 << 6,     /* the announcement, in a form that it cannot ignore */
	SEND_TO_NEIGHBOURS = 1 << 7, /* the same for those from election_holder.telling up to .told */
	SEND_AS_REPLY = 1 << 8,      /* the announcement, in a form that no switch or neighbour takes for gratuitous ARP */
};

#define FOR_EACH_ENTRY(e, entry) \
	for (struct lb_announced * (entry) = (e)->table->entries; (entry) < (e)->table->entries + (e)->table->count; (entry)++)
/* An election, and then its partner. */
#define FOR_EACH_FAMILY(e, family) for (__typeof__(e)(family) = (e); (family); (family) = (family) == (e) ? (e)->partner : NULL)
#define FOR_EACH_ENTRY_OF_BOTH(e, family, entry) \
	FOR_EACH_FAMILY (e, family)              \
		FOR_EACH_ENTRY (family, entry)
#define ADDRESS_OF(e, entry) (&(e)->addresses[(entry) - (e)->table->entries])

static inline bool is_held(const struct lb_announced *entry)
{
	return entry->ifindex && lb_read_once32(&entry->term);
}

static inline bool is_homed(const struct lb_announced *entry)
{
	return entry->methods & LB_ANNOUNCE_HOMED;
}

static inline bool is_tied(const struct election *e, const struct lb_announced *entry)
{
	return e->facts.is_tied && !is_homed(entry);
}

static inline bool is_recent(const struct election *e, uint64_t then_ms, uint64_t span_ms)
{
	return announce_is_within(then_ms, span_ms, e->now_ms);
}

static inline bool hears_holder(const struct election *e, const struct lb_announced *entry)
{
	return is_recent(e, lb_read_once(&entry->holder_ms), OVERDUE_MS);
}

static inline uint16_t digest_part(const struct lb_announced *entry, uint32_t term, uint8_t unserved)
{
	static const uint64_t no_key[2];

	return (uint16_t)lb_flow_hash_words(no_key, entry->addr_be, (uint64_t)term << 8 | unserved);
}

/* holder.c */
void holder_take(struct election *e, struct lb_announced *entry);
/* For both partners. */
void holder_tick(struct election *e);

/* handover.c */
void handover_hear(struct election *e, const struct lb_heard *heard);
/* Before the node takes the entry. */
void handover_take(struct election *e, const struct lb_announced *entry);

/* standby.c */
/* For both partners. */
void standby_tick(struct election *e);

/* queries.c */
bool queries_have_same_holder(const struct lb_announced *entry, const struct lb_announced *other);
/* When the node last had all flows of the entry's holder; 0: never. */
uint64_t queries_copied_ms(const struct election *e, const struct lb_announced *entry, uint64_t now_ms);
struct lb_query queries_make(const struct election *e, const struct lb_announced *entry, uint64_t now_ms);
void queries_hear(struct election *e, struct witness_link *link, const struct lb_heard *heard);
/* Before the standby's rules: lets an answer count for all addresses of its holder. */
void queries_confirm(struct election *e);
/* After them: lets one address ask for all that are alike. */
void queries_merge(struct election *e);
#endif
