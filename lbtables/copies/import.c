// SPDX-License-Identifier: BSD-2-Clause
/* Merges a copy into the flow table. Entries change as a program would change them, so the loads stay exact. */
#include "lbtables/copies/internal.h"
#include "lbtables/director/shares.h"

enum { LATER = 2 }; /* ticks: those of two nodes begin at different moments */

struct import {
	struct lb_env env;
	struct copies *copies;
	const struct copy *copy;
	struct entry in;
	uint32_t origin;
};

static bool is_translated(uint64_t word)
{
	return !(word & (LB_CONN_ONE_WAY | LB_CONN_BINDING));
}

static bool has_same_target(const struct entry *a, const struct entry *b)
{
	return a->conn.to_addrs == b->conn.to_addrs && a->conn.to_ports == b->conn.to_ports &&
	       lb_conn_server(a->conn.word) == lb_conn_server(b->conn.word);
}

static bool find_mate(struct lb_env *env, const struct entry *e, struct entry *mate)
{
	const struct entry wanted = entry_opposite(e);

	return is_translated(e->conn.word) && entry_find(env, wanted, mate) && has_same_target(&wanted, mate);
}

/* A peer that says such a flow has ended may have missed its last packets too. So the sweep frees its port (lb_share_idle). */
static bool guards_port(struct lb_env *env, const struct entry *client, const struct entry *reply)
{
	const uint64_t kind = LB_CONN_UDP | LB_CONN_REPLY | LB_CONN_UNPROVEN;

	return (reply->conn.word & kind) == kind && shares_must_guard(env, client);
}

/* These three return false if a packet has changed the entry meanwhile. */
static bool remove_flow(struct copies *c, const struct entry *e)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct copy_note *note = notes_find(c, e);
	struct entry mate;
	/* Once e is gone its client may connect again, and the new flow's entry would pass for the mate. */
	const bool has_mate = find_mate(&env, e, &mate);

	if (!lb_conn_remove(&env, e->index, e->conn.word))
		return false;
	if (note) {
		note->tick = note_for(&e->conn).tick; /* a peer may have this time from the whole table, and ignores older news */
		notes_retire(c, e->index, true);
	}
	if (!has_mate || guards_port(&env, e, &mate))
		return true;
	return lb_conn_remove(&env, mate.index, mate.conn.word);
}

static bool set_entry(struct lb_env *env, struct entry *e, uint64_t tick, uint32_t state)
{
	const uint64_t old = e->conn.word;

	if (!lb_conn_is_finished(old))
		state |= old & LB_CONN_UNPROVEN;
	if ((old & LB_CONN_ONE_WAY) && (state & LB_CONN_CLOSING)) /* for lb_direct_may_be_stale */
		state |= LB_CONN_DORMANT;
	e->conn.word = tick << 32 | ((uint32_t)old & ~(COPY_STATES | LB_CONN_AWAITED | LB_CONN_UNPROVEN)) | state;
	if (!__sync_bool_compare_and_swap(&env->tables->conns[e->index].word, old, e->conn.word))
		return false;
	lb_server_load_add(env, old, lb_conn_load(e->conn.word) - lb_conn_load(old));
	return true;
}

static bool set_flow(struct lb_env *env, struct entry *e, uint64_t tick, uint32_t state)
{
	struct entry mate;
	const bool has_mate = find_mate(env, e, &mate);

	if (has_mate && !set_entry(env, &mate, tick, state))
		return false;
	return set_entry(env, e, tick, state);
}

static int32_t lead_over(const struct import *i, const struct entry *held)
{
	return lb_conn_idle(held->conn.word, (uint32_t)(i->in.conn.word >> 32));
}

/* Is the held flow just as this sender has left it? Its copies arrive in order, so the last one is true. */
static bool is_senders(const struct import *i, const struct entry *held)
{
	return i->origin && notes_origin(i->copies, held) == i->origin;
}

/* Has this connection's client sent a SYN here since the handover? The last copies are then those of its earlier ones. */
static bool has_returned(const struct import *i, const struct entry *e)
{
	struct lb_env env = {.tables = i->env.tables};
	struct entry key = {0}, found;

	if (!is_amid_handover(i->copies) || (e->conn.word & (LB_CONN_UDP | LB_CONN_BINDING)))
		return false;
	lb_conn_key_returned(env.tables->director, &e->conn, &key.conn);
	return entry_find(&env, key, &found);
}

static const struct lb_server *server_of(const struct import *i, const struct entry *e)
{
	return &i->env.tables->servers[lb_conn_server(e->conn.word)];
}

/* A UDP flow or a binding whose next packet would move it. */
static bool must_move(const struct import *i, const struct entry *e)
{
	const uint8_t state = server_of(i, e)->state;

	return (e->conn.word & (LB_CONN_UDP | LB_CONN_BINDING)) && !lb_server_keeps_udp(state);
}

/* A holder that cannot send opens flows that lead nowhere, and its successor opens them again within a second. */
static uint32_t progress_of(const struct entry *e)
{
	_Static_assert(LB_CONN_ESTABLISHED > LB_CONN_ANSWERED, "");
	return (uint32_t)e->conn.word & COPY_OPENED;
}

/*
 * Is it a UDP flow whose replies this node has passed since it took over? The server has heard from it last, whoever had the port
 * at the former holder.
 */
static bool has_port_in_use(const struct import *i, const struct entry *held)
{
	struct lb_env env = {.tables = i->env.tables};
	const uint16_t took_over = LB_ONCE(env.tables->director->took_over) ?: i->copies->took_over;
	struct entry reply;

	if (!(held->conn.word & LB_CONN_UDP) || !proof_is_needed(i->copies, &held->conn))
		return false;
	if (!took_over || (uint16_t)((held->conn.word >> 32) - took_over) > LB_TICKS_COPY)
		return false;
	return find_mate(&env, held, &reply) && !(reply.conn.word & LB_CONN_UNPROVEN);
}

/* An order of servers that is the same on all nodes. */
static bool has_lower_server(const struct copy *copy, const struct lb_server *other)
{
	const struct in6_addr address = director_server_address(other);
	const int order = memcmp(&copy->server, &address, sizeof(address));

	if (order)
		return order < 0;
	return copy->server_port_be < other->port_be;
}

/*
 * Does the copy replace another flow with the same client or source port? The first row that fits decides. A copy is older or
 * later than the held flow if their last packets lie at least LATER ticks apart.
 *
 *   role               age     state                                               winner
 *   any                any     the held one must move                              the copy
 *   any                any     the copy must move                                  the held one
 *   NEW, OWN, UPDATE   any     at a handover: the held one is from before it       the copy
 *   any                older   any                                                 the held one
 *   NEW, OWN           any     a standby's own, and the copy is not closed         the copy
 *   any                any     the held one is closed, or as this sender left it   the copy
 *   any                any     only the copy is half-open                          the held one
 *   any                later   any                                                 the copy
 *   any                same    the copy is closed                                  the held one
 *   RELAYED            same    the held one is the holder's own                    the held one
 *   any                same    the held one is a UDP flow whose port is in use     the held one
 *   any                same    one has got further                                 that one
 *   any                same    bindings                                            the lower server, so that both nodes agree
 *   NEW, OWN, UPDATE   same    the held one is a third node's                      the copy
 *   any                same    any                                                 the held one
 */
static bool wins(const struct import *i, const struct entry *held)
{
	const int32_t lead = lead_over(i, held);

	if (must_move(i, held))
		return true;
	if (must_move(i, &i->in))
		return false;
	if (i->copy->role <= COPY_UPDATE && awaits_last_copies(i->copies, held->conn.word) && !has_returned(i, held))
		return true;
	if (lead <= -LATER)
		return false;
	if (i->copy->role <= COPY_OWN && is_of_earlier_term(i->copies, held) && !is_closed(i->in.conn.word))
		return true;
	if (is_senders(i, held) || is_closed(held->conn.word))
		return true;
	if (lb_conn_is_half_open(i->in.conn.word) && !lb_conn_is_half_open(held->conn.word))
		return false;
	if (lead >= LATER)
		return true;
	if (is_closed(i->in.conn.word))
		return false;
	if (i->copy->role == COPY_RELAYED && is_forwarded_here(i->copies, held) && !is_of_earlier_term(i->copies, held))
		return false;
	if (has_port_in_use(i, held))
		return false;
	if (progress_of(&i->in) != progress_of(held))
		return progress_of(&i->in) > progress_of(held);
	if (held->conn.word & LB_CONN_BINDING)
		return has_lower_server(i->copy, server_of(i, held));
	return i->copy->role <= COPY_UPDATE && notes_origin(i->copies, held);
}

/* Is the copy that of a connection which has followed the held one? With nat, both may have the same translation. */
static bool reopens(const struct import *i, const struct entry *held)
{
	if (i->copy->role <= COPY_OWN && is_of_earlier_term(i->copies, held))
		return true;
	if (!(state_of(held->conn.word) & LB_CONN_CLOSING) || (i->copy->flags & LB_CONN_CLOSING))
		return false;
	if (!is_closed(held->conn.word)) /* its close may have ended at the successor */
		return i->copy->role == COPY_NEW && moves_by_arp(i->copies, held->conn.word) && notes_origin(i->copies, held);
	if (notes_origin(i->copies, held))
		return i->copy->role != COPY_UPDATE;
	return i->copy->role == COPY_NEW;
}

/* May a peer have the open connection from this node? That copy may have arrived after a third node's close, and undone it. */
static bool has_told_as_open(const struct copies *c, const struct entry *held)
{
	const struct copy_note *note = notes_find(c, held);

	return note && notes_has_told(*note) && !is_closed(held->conn.word);
}

static void relay(const struct copies *c, const struct entry *e)
{
	struct copy copy;

	if (copy_encode(c, e, COPY_RELAYED, &copy))
		c->send(c->context, &copy);
}

/* A flow's state, with LB_CONN_AWAITED if its client ignores the server (lb_conn_ignored_for). */
static uint32_t with_silence(const struct import *i, uint32_t state)
{
	const uint64_t word = i->in.conn.word;
	const bool can_ignore = is_translated(word) && !(word & LB_CONN_UDP) && lb_conn_is_open(state);

	return i->copy->is_ignored && can_ignore ? state | LB_CONN_AWAITED : state;
}

/* Gives the held flow this state, and the later of the two times. */
static bool take_state(struct import *i, struct entry *held, uint32_t state, bool stays_own)
{
	const struct entry *later = lead_over(i, held) > 0 ? &i->in : held;
	const bool has_told = has_told_as_open(i->copies, held);

	/* The SYN-ACK may have passed here on an earlier connection's copy, and does not come again. */
	if (awaits_last_copies(i->copies, held->conn.word))
		state |= state_of(held->conn.word) & LB_CONN_ANSWERED;
	if (!(state & LB_CONN_ESTABLISHED))
		copy_add_handshake(&i->env, i->copy, &i->in);
	/* The sender has the TIME-WAIT of its port. Entries that rested here too would fill a standby's table. */
	if ((state & LB_CONN_FINS) == LB_CONN_FINS && (is_senders(i, held) || lb_conn_is_finished(held->conn.word)))
		state |= LB_CONN_FINISHED;
	else if ((state & LB_CONN_FINS) != LB_CONN_FINS && is_closed(held->conn.word) && proof_is_needed(i->copies, &held->conn))
		state |= LB_CONN_UNPROVEN;
	if (!set_flow(&i->env, held, later->conn.word >> 32, stays_own ? state : with_silence(i, state)))
		return false;
	i->in.index = held->index;
	if (has_told && is_closed(held->conn.word))
		relay(i->copies, held);
	if (stays_own) /* the next scan sends the states that the sender lacks */
		notes_import(i->copies, &i->in, 0);
	else
		notes_import(i->copies, held, i->origin);
	return true;
}

/* Requests and replies may pass different nodes, so states of the same moment add up. */
static bool add_states(struct import *i, struct entry *held)
{
	const uint32_t old = state_of(held->conn.word), copied = state_of(i->in.conn.word);
	const bool is_own = !notes_origin(i->copies, held);
	const bool adds_state = copied & ~old;
	const bool changes_origin = !is_own && copied == old;

	if (!adds_state && !changes_origin)
		return true;
	return take_state(i, held, old | copied, is_own);
}

/*
 * Merges a copy of the held flow itself. False: a packet has changed the entry meanwhile. Rows and ages are as for wins().
 *
 *   role           age     the held flow is                its state becomes
 *   RETURNED       any     any                             no other
 *   any            older   any                             no other
 *   any            any     as this sender left it          the copy's
 *   NEW, OWN       any     a standby's own                 the copy's
 *   NEW            any     closed, the copy not closing    the copy's
 *   OWN, RELAYED   any     the same, and a third node's    the copy's
 *   NEW            any     half-closed at a former holder  the copy's, unless that is closing
 *   any            later   closed                          the copy's
 *   any            later   not closed                      the copy's, but it stays answered and established
 *   RELAYED        same    any                             no other
 *   any            same    any                             the sum of both; a flow of this node stays its own
 *
 * At a handover, a connection stays answered in each row.
 */
static bool update(struct import *i, struct entry *held)
{
	struct copy_note *note = notes_find(i->copies, held);
	const int32_t lead = lead_over(i, held);
	uint32_t state = state_of(i->in.conn.word);

	if (note && note->origin == i->origin)
		note->is_doubted = false;
	if (i->copy->role == COPY_RETURNED || lead <= -LATER)
		return true;
	if (is_senders(i, held) || reopens(i, held))
		return take_state(i, held, state, false);
	if (lead >= LATER) {
		if (!is_closed(held->conn.word))
			state |= state_of(held->conn.word) & COPY_OPENED;
		return take_state(i, held, state, false);
	}
	if (i->copy->role == COPY_RELAYED)
		return true;
	return add_states(i, held);
}

/* An entry evicts others by its own time, so it has the present one at first. */
static enum copy_result add(struct import *i)
{
	const bool has_reply = is_translated(i->in.conn.word);
	struct entry e = i->in, reply;

	if (i->copy->role != COPY_NEW)
		notes_retire_flow(i->copies, &e);
	e.conn.word = i->copies->now_ns >> LB_TICK_SHIFT << 32 | (uint32_t)e.conn.word;
	if (proof_is_needed(i->copies, &e.conn))
		e.conn.word |= LB_CONN_UNPROVEN;
	reply = entry_opposite(&e);
	if (has_reply) {
		if (!entry_insert(&i->env, &reply))
			return COPY_FULL;
		lb_server_filter_add(i->env.tables->director, lb_server_filter_bit(&reply.conn));
		copy_add_handshake(&i->env, i->copy, &e);
	}
	if (!entry_insert(&i->env, &e)) {
		if (has_reply)
			lb_conn_remove(&i->env, reply.index, reply.conn.word);
		return COPY_FULL;
	}
	set_flow(&i->env, &e, i->in.conn.word >> 32, with_silence(i, state_of(e.conn.word)));
	notes_import(i->copies, &e, i->origin);
	return COPY_TAKEN;
}

/* A translated flow needs its entry for replies. A closed one may have lost that, and still keeps a stale copy from opening it. */
static bool is_same_flow(struct import *i, const struct entry *held)
{
	struct entry mate;

	if (!has_same_target(held, &i->in))
		return false;
	if (!is_translated(i->in.conn.word) || find_mate(&i->env, held, &mate))
		return true;
	if (!is_closed(held->conn.word))
		return false;
	return !is_senders(i, held) && !reopens(i, held) && lead_over(i, held) < LATER;
}

/* False: try again. */
static bool merge(struct import *i, enum copy_result *result)
{
	const uint64_t word = i->in.conn.word;
	struct entry held, port, holder;
	const bool is_held = entry_find(&i->env, i->in, &held);

	if (is_held && is_same_flow(i, &held)) {
		if (i->copy->proof)
			proof_import(i->copies, i->copy, &held);
		return update(i, &held);
	}
	if (i->copy->role == COPY_RETURNED)
		return true;
	if (is_held) {
		if (!wins(i, &held))
			return true;
		if (!remove_flow(i->copies, &held))
			return false;
	}
	if (is_closed(word) && !lb_conn_lingers(word))
		return true;
	while (is_translated(word) && entry_find(&i->env, entry_opposite(&i->in), &port)) { /* its client's entry may go alone */
		const bool is_used = find_mate(&i->env, &port, &holder);

		if (is_used && !wins(i, &holder))
			return true;
		if (!remove_flow(i->copies, is_used ? &holder : &port))
			return false;
	}
	*result = add(i);
	return true;
}

/*
 * If the flow has only expired there and this node still forwards it, it sends it anew, because a third node may have removed it.
 */
static void take_gone(struct import *i, uint32_t age_ms)
{
	const bool has_closed = (i->copy->flags & LB_CONN_ESTABLISHED) && (i->copy->flags & LB_CONN_CLOSING);
	struct copy_note *note;
	struct entry held;

	if (!copy_decode_key(i->copies, i->copy, age_ms, &i->in))
		return;
	if (has_returned(i, &i->in) || !entry_find(&i->env, i->in, &held))
		return;
	if ((uint16_t)held.conn.to_ports != (uint16_t)i->copy->to_ports)
		return;
	note = notes_find(i->copies, &held);
	if (!note)
		return;
	if (!notes_origin(i->copies, &held) && is_closed(held.conn.word)) /* this node must tell a returning peer of that close */
		return;
	if ((has_closed || is_senders(i, &held)) && lead_over(i, &held) > -LATER)
		remove_flow(i->copies, &held);
	else if (!notes_origin(i->copies, &held) && !is_of_earlier_term(i->copies, &held))
		note->state = 0;
}

/* For lb_awaits_last_copies. No node sees the replies of a one-way flow. */
static void note_replies(const struct import *i)
{
	const uint64_t word = i->in.conn.word;

	if (lb_conn_server(word) && (word & LB_CONN_UDP) && (word & (LB_CONN_ANSWERED | LB_CONN_ONE_WAY)))
		lb_server_filter_add(i->env.tables->director,
				     lb_server_filter_bit_of_replies(server_of(i, &i->in)->pool, &i->in.conn));
}

enum copy_result copies_import(struct copies *c, const struct copy *copy, uint32_t origin, uint32_t age_ms)
{
	struct import i = {.env.tables = &c->tables->director, .copies = c, .copy = copy, .origin = origin};
	enum copy_result result = COPY_TAKEN;

	if (!copy_is_valid(copy))
		return COPY_MALFORMED;
	if (copy->role == COPY_GONE)
		take_gone(&i, age_ms);
	else
		result = copy_decode(c, copy, age_ms, &i.in);
	note_replies(&i);
	if (!lb_conn_server(i.in.conn.word)) /* nothing is left to merge */
		return result;
	if (has_returned(&i, &i.in)) {
		notes_correct(c, &i.in);
		return result;
	}
	for (int tries = 0; tries < LB_CONN_TRIES; tries++)
		if (merge(&i, &result))
			break;
	return result;
}

void copies_purge(struct copies *c, uint32_t origin)
{
	struct entry e;

	for (uint32_t i = 0; i < c->entries; i++)
		if (c->notes->at[i].is_doubted && entry_read(&c->tables->director, i, &e) && notes_origin(c, &e) == origin)
			remove_flow(c, &e);
}
