// SPDX-License-Identifier: BSD-2-Clause
/* What standbys ask and tell each other. One frame stands for many addresses, so the rate does not grow with them. */
#include "lbtables/announce/internal.h"

enum { BURSTS_MAX = 4 }; /* in one tick */

bool queries_have_same_holder(const struct lb_announced *entry, const struct lb_announced *other)
{
	if (is_held(entry) || is_held(other) || !entry->holder_ms || !other->holder_ms)
		return false;
	return entry->ifindex == other->ifindex && entry->holder_vtep_be == other->holder_vtep_be;
}

/* Does a query about the one say all about the other? */
static bool are_alike(const struct lb_announced *entry, const struct lb_announced *other)
{
	return queries_have_same_holder(entry, other) && entry->unserved == other->unserved && is_homed(entry) == is_homed(other);
}

uint64_t queries_copied_ms(const struct election *e, const struct lb_announced *entry, uint64_t now_ms)
{
	const struct standing_peer *peer = standing_peer(&e->peers, entry->holder_vtep_be);
	const uint64_t held_ms = ADDRESS_OF(e, entry)->held_ms;

	if (held_ms > entry->holder_ms)
		return held_ms;
	if (entry->holder_has_other_key)
		return 0;
	if (peer)
		return peer->copied_ms > held_ms ? peer->copied_ms : held_ms;
	return entry->holder_ms ? now_ms : 0; /* no copy will ever come */
}

static uint32_t age_of(uint64_t then_ms, uint64_t now_ms)
{
	if (!announce_is_within(then_ms, UINT32_MAX, now_ms))
		return UINT32_MAX;
	return then_ms < now_ms ? (uint32_t)(now_ms - then_ms) : 0;
}

struct lb_query queries_make(const struct election *e, const struct lb_announced *entry, uint64_t now_ms)
{
	const struct standing_peer *peer = standing_peer(&e->peers, entry->holder_vtep_be);
	const struct election_address *a = ADDRESS_OF(e, entry);
	const uint32_t lossy_count = e->lossy_count < LB_QUERY_LOSSY_MAX ? e->lossy_count : LB_QUERY_LOSSY_MAX;
	struct lb_query query = {.vtep_be = e->table->vtep_be,
				 .holder_age_ms = age_of(lb_read_once(&entry->holder_ms), now_ms),
				 .copies_age_ms = UINT32_MAX,
				 .flags = a->query_flags,
				 .readiness = e->readiness,
				 .unserved = entry->unserved,
				 .handicap = e->facts.handicap};

	if (peer || (e->facts.has_servers && a->held_ms > entry->holder_ms))
		query.copies_age_ms = age_of(queries_copied_ms(e, entry, now_ms), now_ms);
	query.flags |= (uint8_t)(lossy_count << LB_QUERY_LOSSY_SHIFT);
	if (a->offer.is_useless)
		query.flags |= LB_QUERY_USELESS;
	if (entry->holder_has_other_key || (peer && peer->is_incomplete))
		query.flags |= LB_QUERY_INCOMPLETE;
	return query;
}

static void hear_about(struct election *e, const struct lb_announced *entry, const struct lb_heard *heard)
{
	struct election_standby *s = &ADDRESS_OF(e, entry)->standby;
	const struct lb_query *query = &heard->query;

	if (heard->mac == entry->holder_mac)
		s->holder_asked_ms = heard->at_ms;
	if (query->holder_age_ms < OVERDUE_MS && heard->at_ms - query->holder_age_ms > s->vouched_ms)
		s->vouched_ms = heard->at_ms - query->holder_age_ms;
	if (query->flags & LB_QUERY_BIDS) {
		const struct lb_query own = queries_make(e, entry, heard->at_ms);

		if (standing_outbids(query, &own, is_tied(e, entry) ? 0 : entry->addr_be))
			s->outbid_ms = heard->at_ms;
	}
}

void queries_hear(struct election *e, struct witness_link *link, const struct lb_heard *heard)
{
	const struct lb_announced *about = &e->table->entries[heard->entry];

	if (heard->query.flags & LB_QUERY_MISSES) {
		ADDRESS_OF(e, about)->standby.missed_ms = heard->at_ms;
		if (!hears_holder(e, about))
			witness_note_missing(link, heard);
	}
	FOR_EACH_ENTRY (e, entry)
		if (entry == about || (are_alike(entry, about) && hears_holder(e, entry) == hears_holder(e, about)))
			hear_about(e, entry, heard);
}

/* A frame counts for all addresses of its sender, if its digest matches what this node knows of them. */
static void confirm_others(struct election *e, const struct lb_announced *heard)
{
	const uint64_t heard_ms = lb_read_once(&heard->holder_ms);
	uint16_t digest = 0;

	FOR_EACH_ENTRY (e, entry)
		if (queries_have_same_holder(entry, heard))
			digest += digest_part(entry, entry->holder_term, entry->holder_unserved);
	if ((digest ?: 1) != heard->holder_digest)
		return;
	FOR_EACH_ENTRY (e, entry) {
		const uint64_t old_ms = lb_read_once(&entry->holder_ms);

		if (old_ms >= heard_ms || !queries_have_same_holder(entry, heard))
			continue;
		if (!__sync_bool_compare_and_swap(&entry->holder_ms, old_ms, heard_ms))
			continue;
		entry->holder_readiness = heard->holder_readiness;
		entry->holder_has_other_key = heard->holder_has_other_key;
		entry->holder_digest = 0;
	}
}

void queries_confirm(struct election *e)
{
	FOR_EACH_ENTRY (e, entry) {
		const bool is_news = lb_read_once(&entry->holder_ms) > ADDRESS_OF(e, entry)->standby.heard_ms;

		if (is_news && entry->holder_digest && entry->ifindex && !is_held(entry))
			confirm_others(e, entry);
	}
}

/* An address that the holder's last digest has not confirmed asks for itself, as does one that another standby has asked about. */
static bool is_asked_for(const struct election *e, const struct lb_announced *entry)
{
	const struct election_address *a = ADDRESS_OF(e, entry);
	bool is_asked = false;

	if (entry->foreign_ms > entry->holder_ms)
		return false;
	if (hears_holder(e, entry) && is_recent(e, a->standby.missed_ms, OVERDUE_MS))
		return false;
	FOR_EACH_ENTRY (e, other) {
		const struct election_address *b = ADDRESS_OF(e, other);
		const bool sends_the_same = b->send == a->send && b->query_flags == a->query_flags;

		if (queries_have_same_holder(other, entry) && other->holder_ms > entry->holder_ms && hears_holder(e, other))
			return false;
		if (other < entry && sends_the_same && are_alike(other, entry))
			is_asked = true;
	}
	return is_asked;
}

void queries_merge(struct election *e)
{
	uint32_t bursts = 0;

	FOR_EACH_ENTRY (e, entry)
		if (ADDRESS_OF(e, entry)->send && is_asked_for(e, entry))
			ADDRESS_OF(e, entry)->send = 0;
	FOR_EACH_ENTRY (e, entry) {
		struct election_address *a = ADDRESS_OF(e, entry);

		if (!(a->send & SEND_BURST))
			continue;
		bursts++;
		if (bursts > BURSTS_MAX)
			a->send &= (uint16_t)~SEND_BURST;
	}
}
