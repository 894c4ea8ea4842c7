// SPDX-License-Identifier: BSD-2-Clause
/* Decides whether there may be flows of which the node has heard neither by a copy nor by a present statement. */
#include <sys/param.h>

#include "lbtables/director/entries.h"
#include "lbtables/loans/internal.h"

/*
 * The statement of the one node that holds all shared sources. NULL: there is none, or another node holds some too.
 * No statement tells who holds this node's own source, so that counts as none.
 */
static const struct loan_head *find_holder(struct loans *l)
{
	const struct loan_head *holder = &l->own.head;

	if (l->seen.lacks_own)
		return NULL;
	FOR_EACH_PEER (l, p) {
		if (!(p->said.held & l->sources))
			continue;
		if (holder->held)
			return NULL;
		holder = &p->said;
	}
	return (holder->held & l->sources) == l->sources ? holder : NULL;
}

/* Compares the peers with the pinned ones. True: one has taken its flows along. quiet_ms: when all of them will have expired. */
static bool follow_members(struct loans *l, uint64_t quiet_ms)
{
	struct lb_loan_member *members = table_of(l)->memory.members;
	bool has_lost = false;

	for (const struct lb_loan_member *m = members; m < members + LB_LOAN_PEERS_MAX; m++) {
		struct loan_peer *p = loans_peer(l, m->vtep_be);

		if (!m->id)
			continue;
		if (!p) {
			has_lost = true;
		} else if (p->id && p->id != m->id) {
			has_lost = true;
			p->lends_ms = quiet_ms;
		} else {
			p->id = m->id;
			p->lends_ms = m->lends_ms;
		}
	}
	for (uint32_t i = 0; i < LB_LOAN_PEERS_MAX; i++)
		members[i] =
		    (struct lb_loan_member){.id = l->peers[i].id, .lends_ms = l->peers[i].lends_ms, .vtep_be = l->peers[i].vtep_be};
	return has_lost;
}

static bool has_heard_all(struct loans *l)
{
	FOR_EACH_PEER (l, p)
		if (!has_answered(l, p) || p->is_incomplete)
			return false;
	return !table_of(l)->memory.has_lost;
}

/* A node that has just booted cannot tell by itself which of its peers have rebooted too. */
static bool is_warned(struct loans *l)
{
	FOR_EACH_PEER (l, p)
		if (p->said.is_unsure)
			return !table_of(l)->memory.has_caught_up;
	return false;
}

static bool is_resolved(struct loans *l, const struct loan_head *holder, uint64_t quiet_ms)
{
	if (!l->sources && !l->seen.has_own && !table_of(l)->claimed_targets)
		return true;
	if (!holder)
		return false;
	/* Only then do the holder's marks cover the flows that it has inherited. */
	if (holder != &l->own.head && (holder->is_in_doubt || holder->answer != l->own.head.question))
		return false;
	if (now_of(l) >= quiet_ms)
		return true;
	return has_heard_all(l) && !is_warned(l);
}

void loans_watch(struct loans *l, const struct loan_facts *facts)
{
	const bool has_paused = !l->own.head.question || now_of(l) > l->worked_ms + LOANS_PAUSE_MS;

	if (has_paused || loans_source_has_moved(&l->seen, facts)) {
		l->is_disturbed = true;
		l->moved_ms = now_of(l);
	}
	if (facts->sources && !l->sources) /* the configuration may come after the peers */
		l->is_disturbed = true;
	l->seen = *facts;
	l->worked_ms = now_of(l);
}

/* How long an unknown flow can outlive its last packet. */
static uint64_t quiet_span_ms(const struct loans *l)
{
	return 1000ULL * l->seen.timeout_s + LOANS_MARGIN_MS;
}

/* Until when has the node heard of all packets? 0: it has learnt nothing new. */
static uint64_t find_known_ms(struct loans *l)
{
	uint64_t known_ms = now_of(l);

	if (l->own.head.is_in_doubt) {
		/* A doubt never ends while the sources are on different nodes, and the holder of each must get its ports back. */
		const bool has_held_long = l->seen.holds_any && now_of(l) >= l->moved_ms + quiet_span_ms(l);

		return has_held_long ? now_of(l) - quiet_span_ms(l) : 0;
	}
	FOR_EACH_PEER (l, p)
		if (p->said.question)
			known_ms = MIN(known_ms, p->copied_ms);
	return known_ms;
}

/* For lb_share_idle. A peer may put off the copy of a flow's last packet, and then die without causing a doubt. */
static void advance_known_tick(struct loans *l)
{
	uint32_t *known_tick = &l->copies->tables->director.state->known_ticks[l->ipv6];
	const uint32_t put_off = MIN(l->seen.timeout_s / 4, COPIES_REFRESH_UDP_TICKS) + LB_TICKS_SETTLED;
	const uint64_t found_ms = find_known_ms(l);
	const uint32_t tick = (uint32_t)((found_ms ?: now_of(l)) * 1000000 >> LB_TICK_SHIFT) - put_off;

	if (!*known_tick || (found_ms && (int32_t)(tick - *known_tick) > 0))
		LB_SET(*known_tick, tick ?: UINT32_MAX);
}

void loans_follow_doubt(struct loans *l, const struct loan_facts *facts)
{
	struct lb_loan_memory *memory = &table_of(l)->memory;
	const struct loan_head *holder;
	uint64_t quiet_ms;

	loans_watch(l, facts);
	l->sources = facts->sources;
	l->own.head.held = facts->held;
	holder = find_holder(l);
	if (l->is_disturbed)
		ask(l);
	if (l->is_disturbed || !holder) {
		l->own.head.is_in_doubt = true;
		l->doubted_ms = now_of(l);
	}
	l->is_disturbed = false;
	quiet_ms = l->doubted_ms + quiet_span_ms(l);
	if (follow_members(l, quiet_ms))
		memory->has_lost = true;
	if (is_resolved(l, holder, quiet_ms))
		l->own.head.is_in_doubt = false;
	if (!l->own.head.is_in_doubt) {
		memory->has_lost = false;
		memory->has_caught_up |= l->sources != 0;
	}
	l->own.head.is_new = l->own.head.is_in_doubt && !memory->has_caught_up;
	l->own.head.is_unsure = l->own.head.is_in_doubt && !has_heard_all(l);
	advance_known_tick(l);
}
