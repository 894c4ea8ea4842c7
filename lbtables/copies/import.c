// SPDX-License-Identifier: BSD-2-Clause
/* Merges a copy into the flow table. Entries change as a program would change them, so the loads stay exact. */
#include "lbtables/copies/internal.h"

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

/* These three return false if a packet has changed the entry meanwhile. */
static bool remove_flow(struct copies *c, const struct entry *e)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry mate;
	/* Once e is gone its client may connect again, and the new flow's entry would pass for the mate. */
	const bool has_mate = find_mate(&env, e, &mate);

	if (!lb_conn_remove(&env, e->index, e->conn.word))
		return false;
	if (notes_find(c, e))
		notes_retire(c, e->index, true);
	return !has_mate || lb_conn_remove(&env, mate.index, mate.conn.word);
}

static bool set_entry(struct lb_env *env, struct entry *e, uint64_t tick, uint32_t state)
{
	const uint64_t old = e->conn.word;

	if ((old & LB_CONN_ONE_WAY) && (state & LB_CONN_CLOSING)) /* for lb_direct_may_be_stale */
		state |= LB_CONN_DORMANT;
	e->conn.word = tick << 32 | ((uint32_t)old & ~(uint32_t)(COPY_STATES | LB_CONN_AWAITED)) | state;
	if (!__sync_bool_compare_and_swap(&env->tables->conns[e->index].word, old, e->conn.word))
		return false;
	lb_server_load_add(env, old, lb_conn_load(e->conn.word) - lb_conn_load(old));
	return true;
}

static bool set_flow(struct lb_env *env, struct entry *e, uint64_t tick, uint32_t state)
{
	struct entry mate;

	return (!find_mate(env, e, &mate) || set_entry(env, &mate, tick, state)) && set_entry(env, e, tick, state);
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

static const struct lb_server *server_of(const struct import *i, const struct entry *e)
{
	return &i->env.tables->servers[lb_conn_server(e->conn.word)];
}

/* A UDP flow or a binding whose next packet would move it. */
static bool must_move(const struct import *i, const struct entry *e)
{
	const uint8_t state = server_of(i, e)->state;

	return (e->conn.word & (LB_CONN_UDP | LB_CONN_BINDING)) && state != LB_SERVER_ACTIVE && state != LB_SERVER_DRAIN;
}

/* A holder that cannot send opens flows that lead nowhere, and its successor opens them again within a second. */
static uint32_t progress_of(const struct entry *e)
{
	_Static_assert(LB_CONN_ESTABLISHED > LB_CONN_ANSWERED, "");
	return (uint32_t)e->conn.word & COPY_OPENED;
}

/* Does the copy replace another flow with the same client or source port? Two nodes that bind a client at once must agree. */
static bool wins(const struct import *i, const struct entry *held)
{
	const struct in6_addr server = director_server_address(server_of(i, held));
	const int32_t lead = lead_over(i, held);

	if (must_move(i, held) || must_move(i, &i->in))
		return must_move(i, held);
	if (lead <= -LATER)
		return false;
	if (is_senders(i, held) || is_closed(held->conn.word))
		return true;
	if ((lb_conn_is_half_open(i->in.conn.word) && !lb_conn_is_half_open(held->conn.word)) ||
	    (is_closed(i->in.conn.word) && lead < LATER))
		return false;
	if (lead < LATER && progress_of(&i->in) != progress_of(held))
		return progress_of(&i->in) > progress_of(held);
	if (lead < LATER && (held->conn.word & LB_CONN_BINDING))
		return (memcmp(&i->copy->server, &server, sizeof(server))
			    ?: i->copy->server_port_be - server_of(i, held)->port_be) < 0;
	return lead >= LATER || (i->copy->role <= COPY_UPDATE && notes_origin(i->copies, held));
}

/* The same flow. Requests and replies may pass different nodes, so states of the same moment add up. */
static bool update(struct import *i, struct entry *held)
{
	struct copy_note *note = notes_find(i->copies, held);
	const uint32_t old = state_of(held->conn.word), from = notes_origin(i->copies, held);
	const int32_t lead = lead_over(i, held);
	const bool reopens = is_closed(held->conn.word) && !(i->copy->flags & LB_CONN_CLOSING) &&
			     (from ? i->copy->role != COPY_UPDATE : i->copy->role == COPY_NEW);
	const bool is_replaced = lead >= LATER || reopens || is_senders(i, held), stays_own = !from && !is_replaced;
	uint32_t state = state_of(i->in.conn.word);

	if (note && note->origin == i->origin)
		note->is_doubted = false;
	if (lead <= -LATER || i->copy->role == COPY_RETURNED || (i->copy->role == COPY_RELAYED && !is_replaced))
		return true;
	if (!is_senders(i, held))
		state |= !is_replaced ? old : is_closed(held->conn.word) ? 0 : old & COPY_OPENED;
	if (!is_replaced && state == old && (stays_own || state != state_of(i->in.conn.word)))
		return true;
	if (!(state & LB_CONN_ESTABLISHED))
		copy_add_handshake(&i->env, i->copy, &i->in);
	if (!set_flow(&i->env, held, (lead > 0 ? i->in.conn.word : held->conn.word) >> 32, state))
		return false;
	i->in.index = held->index; /* the next scan sends the states that the sender lacks */
	notes_share(i->copies, stays_own ? &i->in : held, stays_own ? 0 : i->origin);
	return true;
}

/* An entry evicts others by its own time, so it has the present one at first. */
static enum copy_result add(struct import *i)
{
	const bool has_reply = is_translated(i->in.conn.word);
	struct entry e = i->in, reply;

	e.conn.word = i->copies->now_ns >> LB_TICK_SHIFT << 32 | (uint32_t)e.conn.word;
	reply = entry_opposite(&e);
	if (has_reply && !entry_insert(&i->env, &reply))
		return COPY_FULL;
	if (has_reply) {
		lb_server_filter_add(i->env.tables->director, lb_server_filter_bit(&reply.conn));
		copy_add_handshake(&i->env, i->copy, &e);
	}
	if (!entry_insert(&i->env, &e)) {
		if (has_reply)
			lb_conn_remove(&i->env, reply.index, reply.conn.word);
		return COPY_FULL;
	}
	set_flow(&i->env, &e, i->in.conn.word >> 32, state_of(e.conn.word));
	notes_share(i->copies, &e, i->origin);
	return COPY_TAKEN;
}

/* False: try again. */
static bool merge(struct import *i, enum copy_result *result)
{
	const uint64_t word = i->in.conn.word;
	struct entry held, lease, lessee;
	const bool is_held = entry_find(&i->env, i->in, &held);

	if (is_held && has_same_target(&held, &i->in) && (!is_translated(word) || find_mate(&i->env, &held, &lease)))
		return update(i, &held);
	if (i->copy->role == COPY_RETURNED || (is_held && !wins(i, &held)))
		return true;
	if (is_held && !remove_flow(i->copies, &held))
		return false;
	if (is_closed(word) && !lb_conn_lingers(word))
		return true;
	if (is_translated(word) && entry_find(&i->env, entry_opposite(&i->in), &lease)) {
		const bool is_used = find_mate(&i->env, &lease, &lessee);

		if (is_used && !wins(i, &lessee))
			return true;
		if (!remove_flow(i->copies, is_used ? &lessee : &lease))
			return false;
	}
	*result = add(i);
	return true;
}

/* If the flow has only expired there and this node still forwards it, it sends it anew, because a third node may have removed it. */
static void take_gone(struct import *i, uint32_t age_ms)
{
	const bool has_closed = (i->copy->flags & LB_CONN_ESTABLISHED) && (i->copy->flags & LB_CONN_CLOSING);
	struct copy_note *note;
	struct entry held;

	if (!copy_decode_key(i->copies, i->copy, age_ms, &i->in) || !entry_find(&i->env, i->in, &held) ||
	    (uint16_t)held.conn.to_ports != (uint16_t)i->copy->to_ports)
		return;
	note = notes_find(i->copies, &held);
	if (note && (has_closed || is_senders(i, &held)) && lead_over(i, &held) > -LATER)
		remove_flow(i->copies, &held);
	else if (note && !notes_origin(i->copies, &held) && !is_closed(held.conn.word))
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
	for (int tries = 0; lb_conn_server(i.in.conn.word) && tries < LB_CONN_TRIES && !merge(&i, &result);)
		tries++;
	return result;
}

void copies_purge(struct copies *c, uint32_t origin)
{
	struct entry e;

	for (uint32_t i = 0; i < c->entries; i++)
		if (c->notes->at[i].is_doubted && entry_read(&c->tables->director, i, &e) && notes_origin(c, &e) == origin)
			remove_flow(c, &e);
}
