// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/announce/announce.h"

#include <errno.h>
#include <string.h>

#include "lbtables/packet/lb_hash.h"

/*
 * A dead holder is replaced after OVERDUE_MS, PROBES ticks and the successor's delay: within 0.75 s. That is before a client's third
 * retransmission, and the fourth comes after 1.7 s.
 */
enum {
	HOLDER_PROBE_TICKS = 2,
	OVERDUE_MS = 250,
	PROBES = 3,
	VACANT_PROBE_TICKS = 3, /* for an address without a recent holder, whose owner may be a slower machine */
	RANKS = 6,
	SUCCESSOR_RANKS = 2,
	/* A node that returns must not replace a holder that has yet to notice the return. */
	ISOLATED_TICKS = 50,
	/* Nodes see a backend fail, or learn of a new address, at different moments. */
	DISAGREEMENT_TICKS = 30,
	PAUSE_TICKS_MAX = 100,  /* between announcements; it doubles from one tick */
	URGENT_PAUSE_TICKS = 2, /* after longer pauses, a link's addresses take turns */
	ANNOUNCEMENT_TICKS = 10,
	FOREIGN_PROBE_MS = 5000,
	FOREIGN_MS = FOREIGN_PROBE_MS + 2000,
	DEAD_MS = OVERDUE_MS + PROBES * ANNOUNCE_TICK_MS,
	HOLDER_MS = 2100,
};

static bool is_within(uint64_t then_ms, uint64_t span_ms, uint64_t now_ms)
{
	return then_ms && now_ms < then_ms + span_ms;
}

bool announce_has_foreign(const struct lb_announced *entry, uint64_t now_ms)
{
	return is_within(lb_read_once(&entry->foreign_ms), FOREIGN_MS, now_ms);
}

bool announce_holder_has_other_key(const struct lb_announced *entry, uint64_t now_ms)
{
	return !lb_read_once32(&entry->term) && is_within(lb_read_once(&entry->holder_ms), HOLDER_MS, now_ms) &&
	       entry->holder_has_other_key;
}

uint32_t announce_holder(const struct lb_announce *table, const struct lb_announced *entry, uint64_t now_ms)
{
	if (lb_read_once32(&entry->term))
		return table->vtep_be;
	return is_within(lb_read_once(&entry->holder_ms), HOLDER_MS, now_ms) ? entry->holder_vtep_be : 0;
}

struct tick {
	struct lb_announce *table;
	struct announce_state *state;
	uint8_t *send;
	uint64_t now_ms;
	uint8_t readiness;
	bool holds_any, is_disputed; /* the latter: another node has claimed an address that this one held */
};

#define FOR_EACH_ENTRY(k, e) \
	for (struct lb_announced * (e) = (k)->table->entries; (e) < (k)->table->entries + (k)->table->count; (e)++)

static const uint64_t no_key[2];

static bool is_held(const struct lb_announced *entry)
{
	return entry->ifindex && lb_read_once32(&entry->term);
}

static bool is_homed(const struct lb_announced *entry)
{
	return entry->methods & LB_ANNOUNCE_HOMED;
}

static bool is_tied(const struct tick *k, const struct lb_announced *entry)
{
	return k->state->is_tied && !is_homed(entry);
}

static struct announce_timers *timers_of(const struct tick *k, const struct lb_announced *entry)
{
	return &k->state->timers[entry - k->table->entries];
}

static uint16_t digest_part(const struct lb_announced *entry, uint32_t term, uint8_t unserved)
{
	return (uint16_t)lb_flow_hash_words(no_key, entry->addr_be, (uint64_t)term << 8 | unserved);
}

/* -- a holder ---------------------------------------------------------------------------------- */

static void probe(const struct tick *k, const struct lb_announced *entry)
{
	k->send[entry - k->table->entries] |= ANNOUNCE_SEND_PROBE;
	timers_of(k, entry)->probed = k->state->tick;
	timers_of(k, entry)->unserved = entry->unserved;
}

static void announce_if_due(const struct tick *k, const struct lb_announced *entry)
{
	struct announce_timers *t = timers_of(k, entry);

	if ((int32_t)(k->state->tick - t->announce_at) < 0)
		return;
	/* RFC 5227 section 2.4: do not fight a foreign machine for ever. */
	if (t->pause < PAUSE_TICKS_MAX || !announce_has_foreign(entry, k->now_ms))
		k->send[entry - k->table->entries] |= ANNOUNCE_SEND_ANNOUNCEMENT;
	t->announce_at = k->state->tick + t->pause;
	t->pause = 2 * t->pause < PAUSE_TICKS_MAX ? 2 * t->pause : PAUSE_TICKS_MAX;
}

/* The frames that cannot wait for the address's turn. */
static void tick_holder(const struct tick *k, const struct lb_announced *entry)
{
	const uint32_t challenges = lb_read_once32(&entry->challenges);
	struct announce_timers *t = timers_of(k, entry);

	if (!t->pause || t->challenges != challenges)
		*t = (struct announce_timers){.pause = 1,
					      .announce_at = k->state->tick,
					      .probed = t->probed,
					      .challenges = challenges,
					      .unserved = entry->unserved};
	if (t->pause <= URGENT_PAUSE_TICKS)
		announce_if_due(k, entry);
	else if (k->is_disputed || t->unserved != entry->unserved ||
		 (announce_has_foreign(entry, k->now_ms) && k->state->tick - t->probed >= FOREIGN_PROBE_MS / ANNOUNCE_TICK_MS))
		probe(k, entry);
}

/*
 * Switches with ARP inspection limit a port's rate, so the addresses of a link take turns. A probe finds foreign machines and second
 * holders, and its digest spares the standbys their own probes. Only the call for the link's first held entry acts.
 */
static void tick_link(const struct tick *k, const struct lb_announced *first)
{
	const struct lb_announced *to_probe = first, *to_announce = first;
	uint16_t digest = 0;

	FOR_EACH_ENTRY (k, e) {
		if (!is_held(e) || e->ifindex != first->ifindex)
			continue;
		if (e < first)
			return;
		digest += digest_part(e, e->term, e->unserved);
		if (k->state->tick - timers_of(k, e)->probed > k->state->tick - timers_of(k, to_probe)->probed)
			to_probe = e;
		if ((int32_t)(timers_of(k, e)->announce_at - timers_of(k, to_announce)->announce_at) < 0)
			to_announce = e;
	}
	FOR_EACH_ENTRY (k, e)
		if (e->ifindex == first->ifindex)
			e->digest = digest ?: 1;
	if (k->state->tick % HOLDER_PROBE_TICKS == 0 || k->state->readiness != k->readiness)
		probe(k, to_probe);
	if (k->state->tick % ANNOUNCEMENT_TICKS == 0)
		announce_if_due(k, to_announce);
}

/* -- a standby --------------------------------------------------------------------------------- */

static bool has_holder_of(const struct lb_announced *entry, const struct lb_announced *other)
{
	return !is_held(entry) && entry->holder_ms && entry->ifindex == other->ifindex &&
	       entry->holder_vtep_be == other->holder_vtep_be;
}

/* A frame counts for all addresses of its sender, if its digest matches what this node knows of them. */
static void confirm_others(const struct tick *k, const struct lb_announced *heard)
{
	const uint64_t heard_ms = lb_read_once(&heard->holder_ms);
	uint16_t digest = 0;

	FOR_EACH_ENTRY (k, e)
		if (has_holder_of(e, heard))
			digest += digest_part(e, e->holder_term, e->holder_unserved);
	if ((digest ?: 1) != heard->holder_digest)
		return;
	FOR_EACH_ENTRY (k, e) {
		const uint64_t old_ms = lb_read_once(&e->holder_ms);

		if (old_ms < heard_ms && has_holder_of(e, heard) && __sync_bool_compare_and_swap(&e->holder_ms, old_ms, heard_ms)) {
			e->holder_readiness = heard->holder_readiness;
			e->holder_has_other_key = heard->holder_has_other_key;
			e->holder_digest = 0;
		}
	}
}

/* Does an earlier entry's probe ask the same silent holder? */
static bool is_asked_for(const struct tick *k, const struct lb_announced *entry)
{
	bool asked = false;

	FOR_EACH_ENTRY (k, e) {
		if (has_holder_of(e, entry) && e->holder_ms > entry->holder_ms)
			return false;
		asked |= e < entry && has_holder_of(e, entry) && e->holder_ms == entry->holder_ms && e->foreign_ms < e->holder_ms;
	}
	return asked;
}

static int rank(uint8_t readiness, uint8_t unserved)
{
	return readiness == LB_NODE_LEAVING ? 0 : (UINT8_MAX - unserved) << 2 | readiness;
}

/* Of two equal nodes that each hold some tied addresses, the one with the higher VTEP gets all. */
static bool outranks_holder(const struct tick *k, const struct lb_announced *entry)
{
	const int lead = rank(k->readiness, entry->unserved) - rank(entry->holder_readiness, entry->holder_unserved);

	if (entry->holder_has_other_key) /* it would not yield */
		return false;
	if (is_homed(entry))
		return entry->holder_unserved && lead > 0;
	if (k->state->follows)
		return k->state->follows == ANNOUNCE_HERE;
	return lead ? lead > 0 : k->state->is_tied && k->holds_any && k->table->vtep_be > entry->holder_vtep_be;
}

static bool leaves_tied_to_another(const struct tick *k)
{
	FOR_EACH_ENTRY (k, e)
		if (is_tied(k, e) && e->ifindex && !is_held(e) && is_within(lb_read_once(&e->holder_ms), DEAD_MS, k->now_ms) &&
		    !outranks_holder(k, e))
			return true;
	return k->state->follows == ANNOUNCE_ELSEWHERE;
}

/* Ready nodes go first. The hash spreads addresses over the nodes, and makes simultaneous claims rare. */
static uint32_t delay_ticks(const struct tick *k, const struct lb_announced *entry, uint32_t ranks)
{
	const bool is_worse = entry->unserved > entry->holder_unserved && !(is_homed(entry) && entry->holder_ms);

	return (uint32_t)(lb_flow_hash_words(no_key, is_tied(k, entry) ? 0 : entry->addr_be, k->table->vtep_be) % ranks) +
	       (k->readiness == LB_NODE_READY && !is_worse ? 0 : ranks + 1);
}

/* How long a node must outrank a live holder. */
static uint32_t patience_ticks(const struct tick *k, const struct lb_announced *entry)
{
	if (is_homed(entry) ? !entry->unserved : k->state->follows || (k->state->is_tied && k->holds_any))
		return 0;
	if (entry->holder_readiness >= k->readiness)
		return delay_ticks(k, entry, RANKS) + DISAGREEMENT_TICKS;
	return delay_ticks(k, entry, RANKS) + (entry->holder_readiness == LB_NODE_ISOLATED ? ISOLATED_TICKS : 0);
}

/* True: it takes the address. */
static bool tick_standby(const struct tick *k, const struct lb_announced *entry, bool defers)
{
	const uint64_t holder_ms = lb_read_once(&entry->holder_ms), foreign_ms = lb_read_once(&entry->foreign_ms);
	const bool is_foreign = foreign_ms > holder_ms;
	const uint64_t heard_ms = is_foreign ? foreign_ms : holder_ms;
	/* Standbys with the holder's key go first: they have its flows. */
	const bool succeeds = !is_foreign && !entry->holder_has_other_key && is_within(holder_ms, HOLDER_MS, k->now_ms);
	const uint32_t probe_ticks = succeeds ? 1 : VACANT_PROBE_TICKS;
	struct announce_timers *t = timers_of(k, entry);

	t->pause = 0;
	if (t->heard_ms != heard_ms)
		t->unanswered = 0;
	t->heard_ms = heard_ms;
	if (defers || k->state->is_waiting || !outranks_holder(k, entry))
		t->outranking = 0;
	else if (is_within(holder_ms, OVERDUE_MS, k->now_ms) && t->outranking++ >= patience_ticks(k, entry))
		return true;
	if (is_within(heard_ms, is_foreign ? FOREIGN_PROBE_MS : OVERDUE_MS, k->now_ms))
		return false;
	if (!k->state->is_waiting && t->unanswered >= PROBES * probe_ticks +
							  delay_ticks(k, entry, succeeds ? SUCCESSOR_RANKS : RANKS) +
							  (defers ? DISAGREEMENT_TICKS : 0))
		return true;
	if (t->unanswered++ % probe_ticks == 0 && (is_foreign || !is_asked_for(k, entry)))
		probe(k, entry);
	return false;
}

void announce_tick(struct lb_announce *table, struct announce_state *state, uint64_t now_ms, uint8_t send[LB_ANNOUNCED_MAX])
{
	struct tick k = {
	    .table = table, .state = state, .send = send, .now_ms = now_ms, .readiness = lb_announce_readiness(table, now_ms)};
	bool defers;

	memset(send, 0, LB_ANNOUNCED_MAX);
	state->tick++;
	FOR_EACH_ENTRY (&k, e) {
		const struct announce_timers *t = timers_of(&k, e);

		k.holds_any |= is_held(e) && !is_homed(e);
		k.is_disputed |= t->pause > URGENT_PAUSE_TICKS && (!is_held(e) || t->challenges != lb_read_once32(&e->challenges));
		if (e->ifindex && !is_held(e) && lb_read_once(&e->holder_ms) > t->heard_ms && e->holder_digest)
			confirm_others(&k, e);
	}
	defers = leaves_tied_to_another(&k);
	state->place = defers ? ANNOUNCE_ELSEWHERE : ANNOUNCE_NOWHERE;
	state->took_over = false;
	FOR_EACH_ENTRY (&k, e) {
		if (!is_held(e) && (!e->ifindex || k.readiness == LB_NODE_LEAVING)) {
			*timers_of(&k, e) = (struct announce_timers){0};
		} else if (!is_held(e) && tick_standby(&k, e, defers && !is_homed(e))) {
			state->took_over |= e->holder_ms != 0;
			lb_announce_set_term(e, e->holder_term + 1 ?: 1);
			e->takeovers++;
		}
		if (is_held(e))
			tick_holder(&k, e);
		if (is_held(e) && is_tied(&k, e))
			state->place = ANNOUNCE_HERE;
	}
	FOR_EACH_ENTRY (&k, e)
		if (is_held(e))
			tick_link(&k, e);
	state->readiness = k.readiness;
}

void announce_write_frame(uint8_t frame[LB_ANNOUNCE_FRAME], const struct lb_announce *table, const struct lb_announced *entry,
			  unsigned int kind, uint64_t now_ms)
{
	const uint32_t term = lb_read_once32(&entry->term);

	memset(frame, 0, LB_ANNOUNCE_FRAME);
	memset(frame, 0xff, sizeof(entry->mac));
	/* The kernel may have yielded since the tick. */
	lb_write_arp_request(frame, entry, term && kind == ANNOUNCE_SEND_ANNOUNCEMENT ? entry->addr_be : 0);
	lb_write_tag(frame, table, entry, term, now_ms);
}

void announce_write_frame6(uint8_t frame[LB_ND_FRAME], const struct lb_announce6 *all, uint32_t entry, unsigned int kind,
			   uint64_t now_ms)
{
	const struct lb_announced6 *address = &all->addresses[entry];
	const uint32_t term = lb_read_once32(&all->table.entries[entry].term);
	const struct lb_nd_message message =
	    term && kind == ANNOUNCE_SEND_ANNOUNCEMENT ? lb_nd_announcement(address, term) : lb_nd_probe(address, term);

	memset(frame, 0, LB_ND_FRAME);
	lb_nd_write(frame, &all->table, &all->table.entries[entry], address->addr, &message, now_ms);
}

struct ip_address announce_address(const struct balancing *options, uint32_t index)
{
	if (!options->announce || index >= options->address_count + options->address6_count)
		return (struct ip_address){0};
	if (index < options->address_count)
		return ip_address_of4((struct in_addr){options->addresses_be[index]});
	return ip_address_of6(options->addresses6[index - options->address_count]);
}

uint32_t announce_room(uint32_t nodes)
{
	return nodes > ANNOUNCE_VIAS_MAX / LB_ANNOUNCED_MAX ? ANNOUNCE_VIAS_MAX / nodes : LB_ANNOUNCED_MAX;
}

void announce_tally_add(struct announce_tally *tally, const struct balancing *options)
{
	struct ip_address address;

	for (uint32_t a = 0; ip_address_is_set(address = announce_address(options, a)); a++) {
		uint32_t i = 0;

		while (i < tally->count && !ip_address_equals(tally->addresses[i], address))
			i++;
		if (i == tally->count && i <= LB_ANNOUNCED_MAX)
			tally->addresses[tally->count++] = address;
	}
}

int announce_tally_check(const struct announce_tally *tally, uint32_t nodes, struct error *error)
{
	if (tally->count <= announce_room(nodes))
		return 0;
	return error_set(error, -EINVAL,
			 "the services would announce more than %u addresses, the limit for %u node%s; "
			 "let services share an address",
			 announce_room(nodes), nodes, nodes == 1 ? "" : "s");
}
