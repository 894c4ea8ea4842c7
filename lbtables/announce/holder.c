// SPDX-License-Identifier: BSD-2-Clause
/* What a holder says, and with which term: rules 6 to 8 of README.md. */
#include "lbtables/announce/internal.h"

enum {
	DEAF_MS = 300,
	SOLICITATIONS_MAX = 64, /* in a tick; no default of a switch limits these */
	PAUSE_TICKS_MAX = 100,  /* between announcements; it doubles from one tick */
	URGENT_PAUSE_TICKS = 2, /* after longer pauses, a link's addresses take turns */
	SECOND_TICKS = 1000 / ELECTION_TICK_MS,
	FULL_TERM_TICKS = 20, /* in which the former holder learns of its successor */
};

static void announce_anew(struct election *e, const struct lb_announced *entry, uint32_t pause)
{
	struct election_holder *h = &ADDRESS_OF(e, entry)->holder;

	h->pause = pause;
	if (pause <= URGENT_PAUSE_TICKS) {
		h->urged = e->tick;
		h->announcements = 0;
		h->told = 0;
	}
	h->announce_at = e->tick;
	h->challenges = lb_read_once32(&entry->challenges);
}

static void begin(struct election *e, const struct lb_announced *entry, uint32_t term, uint32_t pause)
{
	struct election_address *a = ADDRESS_OF(e, entry);

	a->standby = (struct election_standby){0};
	a->holder =
	    (struct election_holder){.term = term < TERM_FIRST ? TERM_FIRST : term, .taken = e->tick, .unserved = entry->unserved};
	a->send = 0;
	a->query_flags = 0;
	announce_anew(e, entry, pause);
}

void holder_take(struct election *e, struct lb_announced *entry)
{
	handover_take(e, entry);
	begin(e, entry, entry->holder_term + 1, 1);
	e->took_over |= entry->holder_ms != 0;
	entry->takeovers++;
	lb_announce_set_term(entry, ADDRESS_OF(e, entry)->holder.term);
}

/* Rule 8. */
static uint32_t term_of(const struct election *e, const struct election_address *a, uint32_t current)
{
	if (e->tick - a->holder.taken < FULL_TERM_TICKS)
		return current;
	if (witness_has_lost_all(a->link))
		return TERM_WITHOUT_WITNESS;
	if (!witness_is_sound(a->link))
		return current;
	if (witness_has_lost_router(a->link))
		return TERM_WITHOUT_ROUTER;
	if (e->facts.node_count > 1 && witness_has_lost_nodes(a->link))
		return TERM_WITHOUT_STANDBY;
	return a->holder.term;
}

static void follow_term(struct election *e, struct lb_announced *entry)
{
	struct election_address *a = ADDRESS_OF(e, entry);
	const uint32_t current = lb_read_once32(&entry->term);
	const uint32_t term = term_of(e, a, current);

	/* After a split, the other holder gets a second to be heard. */
	a->holder.recovered_ticks = term > current ? a->holder.recovered_ticks + 1 : 0;
	if (!current || term == current)
		return;
	if (term > current && a->holder.recovered_ticks < SECOND_TICKS)
		return;
	__sync_val_compare_and_swap(&entry->term, current, term); /* the kernel may have yielded */
	announce_anew(e, entry, 2 * URGENT_PAUSE_TICKS);
}

static bool may_be_deaf(const struct election *e, const struct witness_link *link)
{
	return e->facts.node_count && !is_recent(e, link->heard_ms, DEAF_MS);
}

/* The witnesses' probes and urgent announcements go first. */
static bool has_arp_to_spare(const struct election *e, const struct election_address *a)
{
	if (witness_is_busy(a->link) || e->tick - a->holder.urged < SECOND_TICKS)
		return false;
	return witness_is_sound(a->link) || e->tick % SECOND_TICKS == 0;
}

/* Rule 6. */
static void probe(struct election *e, const struct lb_announced *entry)
{
	struct election_address *a = ADDRESS_OF(e, entry);

	a->send |= SEND_BROADCAST;
	if (has_arp_to_spare(e, a))
		a->send |= SEND_PROBE;
	if (may_be_deaf(e, a->link) && !(a->send & SEND_ANNOUNCEMENT))
		a->send |= SEND_NO_TERM;
	a->holder.probed = e->tick;
}

static void announce_if_due(struct election *e, const struct lb_announced *entry)
{
	struct election_address *a = ADDRESS_OF(e, entry);
	struct election_holder *h = &a->holder;

	if ((int32_t)(e->tick - h->announce_at) < 0)
		return;
	/* RFC 5227 section 2.4: do not fight a foreign machine for ever. */
	if (h->pause < PAUSE_TICKS_MAX || !announce_has_foreign(entry, e->now_ms))
		a->send |= SEND_ANNOUNCEMENT | SEND_BROADCAST;
	if (h->pause != URGENT_PAUSE_TICKS)
		a->send |= SEND_TO_ROUTER;
	if (h->announcements % 3) /* twice, because Linux ignores it for a second after an update */
		a->send |= SEND_AS_REPLY;
	h->announcements++;
	h->announce_at = e->tick + h->pause;
	h->pause = 2 * h->pause < PAUSE_TICKS_MAX ? 2 * h->pause : PAUSE_TICKS_MAX;
}

static bool is_foreign_probe_due(const struct election *e, const struct lb_announced *entry)
{
	const uint32_t ticks = e->tick - ADDRESS_OF(e, entry)->holder.probed;

	return announce_has_foreign(entry, e->now_ms) && ticks >= ANNOUNCE_FOREIGN_PROBE_MS / ELECTION_TICK_MS;
}

/* The frames that cannot wait for the address's turn. */
static void tick_address(struct election *e, struct lb_announced *entry, bool is_disputed)
{
	struct election_address *a = ADDRESS_OF(e, entry);
	struct election_holder *h = &a->holder;

	if (!h->pause) { /* the previous daemon took it */
		begin(e, entry, lb_read_once32(&entry->term), 2 * URGENT_PAUSE_TICKS);
		h->told = WITNESS_NEIGHBOURS_MAX;
	}
	/* Rule 7. A successor may have come and gone. One that is still there gets a second to be heard. */
	if (e->was_paused && h->pause > URGENT_PAUSE_TICKS)
		h->announce_at = e->tick + SECOND_TICKS;
	follow_term(e, entry);
	if (h->challenges != lb_read_once32(&entry->challenges))
		announce_anew(e, entry, 1);
	if (h->pause <= URGENT_PAUSE_TICKS)
		announce_if_due(e, entry);
	else if (is_disputed || is_foreign_probe_due(e, entry))
		probe(e, entry);
	else if (h->unserved != entry->unserved && !may_be_deaf(e, a->link))
		a->send |= SEND_BROADCAST;
	h->unserved = entry->unserved;
	a->held_ms = e->now_ms;
}

/* Rule 7. A probe went out with the witness's, so a successor has answered by now too. */
static bool may_announce(const struct election *e, const struct witness_link *link)
{
	if (may_be_deaf(e, link))
		return false;
	if (link->is_blind)
		return e->tick % SECOND_TICKS == 0;
	return link->is_confirmed && witness_is_sound(link);
}

/* Any neighbour may miss or ignore an announcement to all. False: each has had a request from each address. */
static bool tell_neighbours(struct election *e, const struct witness_link *link, uint32_t most)
{
	uint32_t left = most;

	if (!witness_is_sound(link) || may_be_deaf(e, link))
		return false;
	FOR_EACH_ENTRY (e, entry) {
		struct election_address *a = ADDRESS_OF(e, entry);

		if (!is_held(entry) || a->link != link)
			continue;
		a->holder.telling = a->holder.told;
		for (; left && a->holder.told < link->neighbour_count; left--) {
			a->holder.told++;
			a->send |= SEND_TO_NEIGHBOURS;
		}
	}
	return left < most;
}

/* A request to a neighbour takes the place of the probe's ARP frame. */
static void beat(struct election *e, const struct lb_announced *entry)
{
	struct election_address *a = ADDRESS_OF(e, entry);

	probe(e, entry);
	if (e->ipv6 || witness_is_busy(a->link))
		return;
	if (tell_neighbours(e, a->link, 1))
		a->send &= (uint16_t)~SEND_PROBE;
}

/*
 * Switches with ARP inspection limit a port's rate, so the addresses of a link take turns.
 * A probe finds foreign machines and second holders, and its digest confirms the other addresses.
 */
static void tick_link(struct election *e, const struct witness_link *link)
{
	const struct lb_announced *to_probe = NULL, *to_announce = NULL;
	uint16_t digest = 0;

	FOR_EACH_ENTRY (e, entry) {
		const struct election_holder *h = &ADDRESS_OF(e, entry)->holder;

		if (!is_held(entry) || ADDRESS_OF(e, entry)->link != link)
			continue;
		digest += digest_part(entry, entry->term, entry->unserved);
		if (!to_probe || e->tick - h->probed > e->tick - ADDRESS_OF(e, to_probe)->holder.probed)
			to_probe = entry;
		if (!to_announce || (int32_t)(h->announce_at - ADDRESS_OF(e, to_announce)->holder.announce_at) < 0)
			to_announce = entry;
	}
	if (!to_probe)
		return;
	FOR_EACH_ENTRY (e, entry)
		if (entry->ifindex == link->ifindex)
			entry->digest = digest ?: 1;
	if (may_announce(e, link))
		announce_if_due(e, to_announce);
	if (e->tick % HEARTBEAT_TICKS == 0 || e->told_readiness != e->readiness)
		beat(e, to_probe);
	if (e->ipv6)
		tell_neighbours(e, link, SOLICITATIONS_MAX);
	if (link->probed && !ADDRESS_OF(e, to_announce)->send)
		ADDRESS_OF(e, to_announce)->send = SEND_BROADCAST | SEND_NO_TERM;
}

/* Has another node claimed an address that this one had settled on? Then it may have claimed the others too. */
static bool is_any_disputed(const struct election *e)
{
	FOR_EACH_ENTRY_OF_BOTH (e, family, entry) {
		const struct election_holder *h = &ADDRESS_OF(family, entry)->holder;

		if (h->pause > URGENT_PAUSE_TICKS && (!is_held(entry) || h->challenges != lb_read_once32(&entry->challenges)))
			return true;
	}
	return false;
}

static void tick_family(struct election *e, bool is_disputed)
{
	FOR_EACH_ENTRY (e, entry) {
		if (is_held(entry))
			tick_address(e, entry, is_disputed);
		else
			ADDRESS_OF(e, entry)->holder.pause = 0;
	}
	for (uint32_t i = 0; i < e->link_count; i++)
		tick_link(e, &e->links[i]);
	e->told_readiness = e->readiness;
}

void holder_tick(struct election *e)
{
	const bool is_disputed = is_any_disputed(e);

	FOR_EACH_FAMILY (e, family)
		tick_family(family, is_disputed);
}
