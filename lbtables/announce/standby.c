// SPDX-License-Identifier: BSD-2-Clause
/* When a standby takes an address: rules 1 to 5 and 9 of README.md. */
#include "lbtables/announce/internal.h"

/*
 * A dead holder is replaced after OVERDUE_MS and ROUNDS: within 0.75 s. That is before a client's third retransmission, and the
 * fourth comes after 1.7 s.
 */
enum {
	ROUNDS = 4,
	ROUNDS_WITHOUT_FLOWS = 7, /* a standby of an earlier release does not bid, and may have them */
	ROUNDS_IN_DOUBT = 8,
	ROUNDS_OUTBID = 10,
	ROUNDS_VACANT = 9, /* the owner may be a slower machine */
	ROUNDS_VACANT_OUTBID = 20,
	ARP_PROBES = 3,
	ARP_PROBE_TICKS = 4, /* after those, and for a vacant address */
	BIDDING_TICKS = 2,
	BIDDING_TICKS_FLAWED = 9,
	BIDDING_TICKS_OUTBID = 8, /* on top of either */
	BID_MS = 350,
	SLOW_APPLY_MS = 200,
	LOSSY_CLAIM_MS = 4000,
	ADMISSION_MS = 2000, /* in which a holder notices that one of its links has failed */
	INTRODUCTION_TICKS = 50,
	/* The holder of the other tied addresses goes first. With the bids, this must end before a daemon that stops gives up. */
	APART_TICKS = 10,
	/* Nodes see a backend fail, or learn of a new address, at different moments. */
	DISAGREEMENT_TICKS = 30,
	/* A node that returns must not replace a holder that has yet to notice the return. */
	ISOLATED_TICKS = 50,
	/* A holder that cannot serve waits this long for a successor with its flows. */
	UNCOPIED_TICKS = 50,
};

/* Where the tied addresses are as a tick begins. */
struct ties {
	bool holds_some, holds_ipv4;
	bool holds_witnessed; /* on a link without a witness, the node may hold an address only because it is cut off */
	bool leaves_some;     /* to a live holder that it does not outrank */
};

static bool is_tied_elsewhere(const struct election *e, const struct lb_announced *entry)
{
	return is_tied(e, entry) && entry->ifindex && !is_held(entry);
}

static bool is_tied_at_live_holder(const struct election *e, const struct lb_announced *entry)
{
	return is_tied_elsewhere(e, entry) && is_recent(e, lb_read_once(&entry->holder_ms), DEAD_MS);
}

/* The holder's configuration may then lack an address, or all addresses of a link. */
static bool has_older_configuration(const struct election *e)
{
	return standing_is_later(e->claimed_revision, e->facts.revision);
}

/* -- a holder that answers ---------------------------------------------------------------------- */

/* With servers a move has a price, so a holder that leaves still goes before a node that would serve less. */
static int rank(const struct election *e, uint8_t readiness, uint8_t unserved)
{
	if (readiness == LB_NODE_LEAVING && !e->facts.has_servers)
		return 0;
	return (UINT8_MAX - unserved) << 2 | readiness;
}

static uint8_t holder_readiness(const struct election *e, const struct lb_announced *entry)
{
	const struct standing_peer *peer = standing_peer(&e->peers, entry->holder_vtep_be);

	if (!peer)
		return entry->holder_readiness;
	if (peer->has_left)
		return LB_NODE_LEAVING;
	/* Its copies arrive, so it is this node that fails to reach it. */
	if (entry->holder_readiness == LB_NODE_ISOLATED && is_recent(e, peer->copied_ms, STANDING_FRESH_MS))
		return LB_NODE_READY;
	return entry->holder_readiness;
}

/* Rule 4. A node in a slow apply may merely not know yet the services that the holder cannot serve. */
static uint8_t own_unserved(const struct election *e, const struct lb_announced *entry)
{
	const uint8_t own = entry->unserved & STANDING_UNSERVED_MAX;
	const uint8_t holders = entry->holder_unserved & STANDING_UNSERVED_MAX;
	const bool lags = e->facts.applying_ms && !is_recent(e, e->facts.applying_ms, SLOW_APPLY_MS);

	if (!lags || is_homed(entry) || own >= holders)
		return entry->unserved;
	return (uint8_t)(entry->unserved - own + holders);
}

/* A node that has never heard its router is no better than a holder that has lost its own. */
static int lead_over_holder(const struct election *e, const struct lb_announced *entry)
{
	const uint8_t shared = e->has_unheard_router ? entry->holder_unserved & STANDING_LOST_ROUTE : 0;

	return rank(e, e->readiness, own_unserved(e, entry) | shared) - rank(e, holder_readiness(e, entry), entry->holder_unserved);
}

static bool has_tied_ipv4(const struct election *e, uint32_t holder_be)
{
	FOR_EACH_ENTRY_OF_BOTH (e, family, entry)
		if (!family->ipv6 && entry->holder_vtep_be == holder_be && is_tied_at_live_holder(family, entry))
			return true;
	return false;
}

/* Rule 9, between two holders of one rank. Nodes of 9bc188d2 expect IPv6 to follow IPv4. */
static bool gathers(const struct election *e, const struct lb_announced *entry, struct ties ties)
{
	if (!ties.holds_some)
		return false;
	if (!ties.holds_witnessed && !ADDRESS_OF(e, entry)->link->is_blind)
		return false;
	if (ties.holds_ipv4 != has_tied_ipv4(e, entry->holder_vtep_be))
		return ties.holds_ipv4;
	return e->table->vtep_be > entry->holder_vtep_be;
}

/* Rule 4. */
static bool outranks_holder(const struct election *e, const struct lb_announced *entry, struct ties ties)
{
	const int lead = lead_over_holder(e, entry);

	if (entry->holder_has_other_key)
		return false;
	if (is_homed(entry))
		return entry->holder_unserved && lead > 0;
	if (lead)
		return lead > 0;
	return gathers(e, entry, ties);
}

/* Does a live holder have this tied address, and is it to keep it? */
static bool stays_with_holder(const struct election *e, const struct lb_announced *entry, struct ties ties)
{
	return is_tied_at_live_holder(e, entry) && !outranks_holder(e, entry, ties);
}

/* Rule 9. Would a takeover part the address from one that its holder keeps? */
static bool would_split(const struct election *e, const struct lb_announced *entry, struct ties ties)
{
	if (!ties.leaves_some || is_homed(entry))
		return false;
	FOR_EACH_ENTRY_OF_BOTH (e, family, other)
		if (other->holder_vtep_be == entry->holder_vtep_be && stays_with_holder(family, other, ties))
			return true;
	return false;
}

/* Rule 9. Tied addresses lie apart if the holder of the others does not announce this one. It needs a successor all the same. */
static bool awaits_ties(struct election *e, const struct lb_announced *entry, struct ties ties)
{
	struct election_standby *s = &ADDRESS_OF(e, entry)->standby;

	if (!ties.leaves_some || is_homed(entry)) {
		s->apart_ticks = 0;
		return false;
	}
	s->apart_ticks++;
	return s->apart_ticks <= APART_TICKS;
}

static uint32_t patience_ticks(const struct election *e, const struct lb_announced *entry, struct ties ties)
{
	if (holder_readiness(e, entry) == LB_NODE_LEAVING)
		return 0;
	if (is_homed(entry) && !entry->unserved)
		return 0;
	if (is_tied(e, entry) && ties.holds_some)
		return 0;
	if (entry->holder_readiness >= e->readiness)
		return DISAGREEMENT_TICKS;
	return entry->holder_readiness == LB_NODE_ISOLATED ? ISOLATED_TICKS : 0;
}

/* Rule 5. Copies from after the holder's decline prove that its daemon runs, and will send the last ones too. */
static bool gets_flows(const struct election *e, const struct lb_announced *entry)
{
	const uint64_t copied_ms = queries_copied_ms(e, entry, e->now_ms);

	if (e->facts.is_waiting && (is_homed(entry) || !standing_peer(&e->peers, entry->holder_vtep_be)))
		return false;
	return copied_ms >= ADDRESS_OF(e, entry)->standby.outranked_ms && is_recent(e, copied_ms, STANDING_FRESH_MS);
}

/* Rule 5's exception. A node with an old configuration may merely not know the service that the holder cannot serve. */
static bool must_do_without_flows(const struct election *e, const struct lb_announced *entry)
{
	if (e->facts.is_waiting || ADDRESS_OF(e, entry)->standby.outranking_ticks < UNCOPIED_TICKS)
		return false;
	if (has_older_configuration(e))
		return false;
	if (entry->holder_unserved & ~entry->unserved & STANDING_IN_DOUBT) /* a kernel alone repeats an old doubt */
		return is_recent(e, e->claimed_ms, LOSSY_CLAIM_MS);
	return entry->unserved < (entry->holder_unserved & STANDING_UNSERVED_MAX);
}

/* The witness may be at fault for the holder's doubt, so this node's link gets the same test. */
static bool is_testing_link(const struct lb_announced *entry, const struct election_standby *s)
{
	return (entry->holder_unserved & STANDING_IN_DOUBT) && s->outranking_ticks <= DISAGREEMENT_TICKS;
}

static void stop_outranking(struct election_standby *s)
{
	s->outranked_ms = 0;
	s->outranking_ticks = 0;
	s->apart_ticks = 0;
	s->bidding_ticks = 0;
}

/* Rule 3. A live holder leaves time to wait for a better standby, whose bid may be late. */
static uint32_t bidding_ticks_needed(const struct election *e, const struct lb_announced *entry)
{
	const struct lb_query bid = queries_make(e, entry, e->now_ms);
	const bool has_rivals = e->facts.has_servers && e->facts.node_count >= 2;
	const uint32_t ticks = has_rivals && standing_is_flawed(&bid) ? BIDDING_TICKS_FLAWED : BIDDING_TICKS;

	return is_recent(e, ADDRESS_OF(e, entry)->standby.outbid_ms, BID_MS) ? ticks + BIDDING_TICKS_OUTBID : ticks;
}

/* True: the node takes the address. */
static bool relieves(struct election *e, const struct lb_announced *entry, struct ties ties)
{
	struct election_address *a = ADDRESS_OF(e, entry);
	struct election_standby *s = &a->standby;

	if (!outranks_holder(e, entry, ties) || would_split(e, entry, ties)) {
		stop_outranking(s);
		return false;
	}
	if (!s->outranking_ticks)
		s->outranked_ms = e->now_ms;
	s->outranking_ticks++;
	if (is_testing_link(entry, s))
		witness_hurry(a->link, e->now_ms);
	if (awaits_ties(e, entry, ties)) {
		s->bidding_ticks = 0;
		return false;
	}
	if (!gets_flows(e, entry) && !must_do_without_flows(e, entry)) {
		s->bidding_ticks = 0;
		return false;
	}
	if (s->outranking_ticks <= patience_ticks(e, entry, ties))
		return false;
	e->is_competing = true;
	s->bidding_ticks++;
	if (s->bidding_ticks == 1) /* a bid tells of the last tick's pings */
		return false;
	a->send |= SEND_BROADCAST;
	a->query_flags |= LB_QUERY_BIDS;
	return s->bidding_ticks - 1 > bidding_ticks_needed(e, entry);
}

/* The holder needs queries to know that it hears. A broadcast vouches for it, or tells the other standbys that this is a node. */
static void keep_in_touch(const struct election *e, struct election_address *a)
{
	if (is_recent(e, a->standby.missed_ms, OVERDUE_MS) || e->tick % INTRODUCTION_TICKS == 0)
		a->send |= SEND_BROADCAST;
	else if (e->tick % HEARTBEAT_TICKS == 0)
		a->send |= SEND_QUERY;
}

/* -- a holder that is silent, or none ----------------------------------------------------------- */

static bool is_vacant(const struct election *e, const struct lb_announced *entry)
{
	return entry->foreign_ms > entry->holder_ms || !is_recent(e, entry->holder_ms, ANNOUNCE_HOLDER_MS);
}

/* As opposed to a holder that has dropped this one address. */
static bool has_holder_left_link(const struct election *e, const struct lb_announced *entry)
{
	if (is_vacant(e, entry))
		return false;
	FOR_EACH_ENTRY (e, other)
		if (queries_have_same_holder(other, entry) && hears_holder(e, other))
			return false;
	return true;
}

/* Rule 2. */
static bool is_vouched_for(const struct election *e, const struct election_standby *s)
{
	return s->vouched_ms >= s->heard_ms + OVERDUE_MS && is_recent(e, s->vouched_ms, DEAD_MS);
}

static bool is_candidate(const struct election *e, const struct lb_announced *entry, struct ties ties)
{
	const struct election_standby *s = &ADDRESS_OF(e, entry)->standby;

	if (is_vouched_for(e, s))
		return false;
	if (e->facts.is_waiting && !entry->holder_ms)
		return false;
	if (!ties.leaves_some || is_homed(entry) || s->silent_ticks > DISAGREEMENT_TICKS)
		return true;
	return has_holder_left_link(e, entry) && !has_older_configuration(e);
}

/* Rule 3. */
static uint32_t rounds_needed(const struct election *e, const struct lb_announced *entry)
{
	const struct election_address *a = ADDRESS_OF(e, entry);
	const bool is_outbid = is_recent(e, a->standby.outbid_ms, BID_MS);
	const bool hears_all_standbys = witness_count_missing(a->link, e->now_ms) + 1 >= e->facts.node_count;

	if (is_vacant(e, entry))
		return is_outbid ? ROUNDS_VACANT_OUTBID : ROUNDS_VACANT;
	if (is_outbid)
		return ROUNDS_OUTBID;
	if (!witness_is_sound(a->link))
		return ROUNDS_IN_DOUBT;
	if (announce_is_within(queries_copied_ms(e, entry, e->now_ms), STANDING_FRESH_MS, entry->holder_ms))
		return ROUNDS;
	return hears_all_standbys ? ROUNDS : ROUNDS_WITHOUT_FLOWS;
}

/* Rule 1. If all other nodes miss a holder too, there is none, and dead witnesses must not keep the address vacant. */
static bool is_round_confirmed(const struct election *e, const struct lb_announced *entry)
{
	const struct witness_link *link = ADDRESS_OF(e, entry)->link;
	const bool may_be_cut_off = link->is_blind && is_tied(e, entry) && e->is_in_doubt; /* as another link's witness shows */

	if (link->is_confirmed && !may_be_cut_off)
		return true;
	return is_vacant(e, entry) && witness_count_missing(link, e->now_ms) >= e->facts.node_count;
}

/*
 * Foreign machines and nodes of earlier releases answer only these. A holder that has stopped claiming (rule 6) is spared:
 * it gets the queries, and already sends nearly as much ARP as a switch allows.
 */
static bool is_arp_probe_due(const struct election *e, const struct lb_announced *entry)
{
	const struct election_address *a = ADDRESS_OF(e, entry);
	const bool has_just_fallen_silent = a->standby.silent_ticks < ARP_PROBES && !is_vacant(e, entry);

	if (is_recent(e, a->standby.holder_asked_ms, OVERDUE_MS) && !is_vacant(e, entry))
		return false;
	if (has_just_fallen_silent && witness_is_sound(a->link) && !witness_is_busy(a->link))
		return true;
	return a->standby.silent_ticks % ARP_PROBE_TICKS == 0;
}

/* True: the node takes the address. */
static bool succeeds(struct election *e, const struct lb_announced *entry, struct ties ties)
{
	struct election_address *a = ADDRESS_OF(e, entry);
	struct election_standby *s = &a->standby;
	const bool is_confirmed = is_round_confirmed(e, entry);

	a->send |= SEND_BROADCAST;
	a->query_flags |= LB_QUERY_MISSES;
	if (is_arp_probe_due(e, entry))
		a->send |= SEND_PROBE;
	s->silent_ticks++;
	if (!is_candidate(e, entry, ties)) {
		s->rounds = 0;
		s->is_in_round = false;
		return false;
	}
	e->is_competing |= !is_vacant(e, entry);
	if (!is_confirmed && witness_has_lost_all(a->link)) /* stray answers must not add up */
		s->rounds = 0;
	if (s->is_in_round && is_confirmed)
		s->rounds++;
	if (s->rounds && is_confirmed)
		a->query_flags |= LB_QUERY_BIDS;
	if (s->rounds >= rounds_needed(e, entry) && is_confirmed)
		return true;
	s->is_in_round = witness_hurry(a->link, e->now_ms);
	if (s->is_in_round)
		a->send |= SEND_BURST;
	return false;
}

/* -- a tick ------------------------------------------------------------------------------------- */

/* True: the node takes the address. */
static bool tick_address(struct election *e, const struct lb_announced *entry, struct ties ties)
{
	const uint64_t holder_ms = lb_read_once(&entry->holder_ms);
	const uint64_t foreign_ms = lb_read_once(&entry->foreign_ms);
	const uint64_t heard_ms = foreign_ms > holder_ms ? foreign_ms : holder_ms;
	struct election_address *a = ADDRESS_OF(e, entry);
	struct election_standby *s = &a->standby;

	if (s->heard_ms != heard_ms) {
		s->heard_ms = heard_ms;
		s->silent_ticks = 0;
		s->rounds = 0;
		s->is_in_round = false;
	}
	if (is_recent(e, holder_ms, OVERDUE_MS)) {
		keep_in_touch(e, a);
		return relieves(e, entry, ties);
	}
	if (!is_recent(e, holder_ms, ANNOUNCE_HOLDER_MS))
		stop_outranking(s);
	if (foreign_ms > holder_ms && is_recent(e, foreign_ms, ANNOUNCE_FOREIGN_PROBE_MS))
		return false;
	return succeeds(e, entry, ties);
}

static bool is_missed(const struct election *e, const struct lb_announced *entry)
{
	return !hears_holder(e, entry) && is_round_confirmed(e, entry) && !is_vouched_for(e, &ADDRESS_OF(e, entry)->standby);
}

/* Rule 9. */
static void take(struct election *e, struct lb_announced *entry)
{
	const bool is_holder_done = hears_holder(e, entry) || has_holder_left_link(e, entry);
	const bool is_silent = !hears_holder(e, entry);
	const uint32_t holder_be = entry->holder_vtep_be;

	holder_take(e, entry);
	if (!is_tied(e, entry) || !is_holder_done)
		return;
	FOR_EACH_ENTRY_OF_BOTH (e, family, other) {
		if (!is_tied_elsewhere(family, other) || is_vacant(family, other) || other->holder_vtep_be != holder_be)
			continue;
		if (is_silent && !is_missed(family, other))
			continue;
		if (other->unserved <= other->holder_unserved)
			holder_take(family, other);
	}
	if (!is_silent || ADDRESS_OF(e, entry)->link->is_blind)
		return;
	FOR_EACH_FAMILY (e, family)
		family->succession = (struct election_succession){.former_be = holder_be, .at_ms = e->now_ms};
}

/*
 * Rule 9, after a takeover on another link. That silence may have been this node's fault, so the holder must admit its trouble.
 * A kernel without its daemon cannot, nor can a node of 9bc188d2.
 */
static bool completes_succession(const struct election *e, const struct lb_announced *entry)
{
	if (!is_recent(e, e->succession.at_ms, ADMISSION_MS) || entry->holder_vtep_be != e->succession.former_be)
		return false;
	if (!is_tied_elsewhere(e, entry) || !hears_holder(e, entry) || entry->holder_has_other_key)
		return false;
	if (!is_recent(e, e->claimed_ms, DEAD_MS))
		return lead_over_holder(e, entry) >= 0;
	return lead_over_holder(e, entry) > 0;
}

static struct ties find_ties(const struct election *e)
{
	struct ties ties = {0};

	FOR_EACH_ENTRY_OF_BOTH (e, family, entry) {
		if (!is_tied(family, entry) || !is_held(entry))
			continue;
		ties.holds_some = true;
		ties.holds_ipv4 |= !family->ipv6;
		ties.holds_witnessed |= !ADDRESS_OF(family, entry)->link->is_blind;
	}
	FOR_EACH_ENTRY_OF_BOTH (e, family, entry)
		ties.leaves_some |= stays_with_holder(family, entry, ties);
	return ties;
}

void standby_tick(struct election *e)
{
	const struct ties ties = find_ties(e);

	FOR_EACH_ENTRY_OF_BOTH (e, family, entry) {
		struct election_address *a = ADDRESS_OF(family, entry);

		if (is_held(entry))
			continue;
		if (!a->link || family->readiness == LB_NODE_LEAVING)
			a->standby = (struct election_standby){0};
		else if (tick_address(family, entry, ties))
			take(family, entry);
	}
	FOR_EACH_ENTRY_OF_BOTH (e, family, entry)
		if (completes_succession(family, entry))
			holder_take(family, entry);
}
