// SPDX-License-Identifier: BSD-2-Clause
/* Where a packet goes after a move: rules 12 and 13 of README.md. The kernel may yield between two ticks, so these need none. */
#include "lbtables/announce/internal.h"

enum {
	HANDOVER_MS = 500,     /* from a bid until both families have moved, and the last scan has begun */
	LAST_FLOW_MS = 5,      /* after a takeover, until the former holder relays */
	LAST_COPIES_MS = 1000, /* it may have died just then */
	/* Clients have already waited for a holder that was silent. */
	LAST_COPIES_AFTER_SILENCE_MS = 300,
	SUCCESSION_MS = 1500, /* after a holder has given an address up, until a standby has it */
};

/* The address may be this node's by other means: an interface has it, or a route attracts it. */
static bool is_left_to_holder(const struct election *e, const struct lb_announced *entry)
{
	const uint64_t holder_ms = lb_read_once(&entry->holder_ms);

	if (!entry->ifindex || is_held(entry) || (entry->methods & LB_ANNOUNCE_ROUTE))
		return false;
	return holder_ms > lb_read_once(&entry->foreign_ms) && holder_ms >= ADDRESS_OF(e, entry)->held_ms;
}

/* Rule 12. */
bool election_relays(const struct election *e)
{
	bool has_holder = false;

	if (!e->facts.has_servers || e->table->skipped)
		return false;
	FOR_EACH_ENTRY (e, entry) {
		if (!(entry->methods & LB_ANNOUNCE_ARP) || is_homed(entry))
			continue;
		if (!is_left_to_holder(e, entry))
			return false;
		has_holder = true;
	}
	return has_holder;
}

void handover_hear(struct election *e, const struct lb_heard *heard)
{
	const struct lb_announced *entry = &e->table->entries[heard->entry];

	if ((heard->query.flags & LB_QUERY_BIDS) && is_recent(e, ADDRESS_OF(e, entry)->held_ms, SUCCESSION_MS))
		e->handover.bid_ms = heard->at_ms;
}

uint64_t election_hands_over_until(const struct election *e)
{
	return e->handover.bid_ms ? e->handover.bid_ms + HANDOVER_MS : 0;
}

void handover_take(struct election *e, const struct lb_announced *entry)
{
	const struct standing_peer *peer = standing_peer(&e->peers, entry->holder_vtep_be);
	const bool is_silent = !hears_holder(e, entry);

	if (is_homed(entry) || !peer)
		return;
	/* Only a copy from within the silence proves that the holder lives. */
	if (!is_recent(e, peer->copied_ms, is_silent ? OVERDUE_MS : STANDING_FRESH_MS))
		return;
	e->handover.patience_ms = is_silent ? LAST_COPIES_AFTER_SILENCE_MS : LAST_COPIES_MS;
	e->handover.former_be = peer->vtep_be;
	e->handover.taken_ms = e->now_ms;
}

void election_note_sent(struct election *e, uint64_t now_ms)
{
	if (e->handover.taken_ms == e->now_ms)
		e->handover.taken_ms = now_ms;
}

/* Rule 13. */
bool election_awaits_last_copies(const struct election *e, uint64_t now_ms)
{
	const struct standing_peer *former = standing_peer(&e->peers, e->handover.former_be);

	if (!former || former->has_no_daemon || !announce_is_within(e->handover.taken_ms, e->handover.patience_ms, now_ms))
		return false;
	return former->copied_ms < e->handover.taken_ms + LAST_FLOW_MS;
}
