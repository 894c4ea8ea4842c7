// SPDX-License-Identifier: BSD-2-Clause
/* Decides which entries the peers get, and when. */
#include <sys/param.h>

#include "lbtables/copies/internal.h"

enum { REFRESH_TICKS = 56 }; /* a minute */
_Static_assert(COPIES_REFRESH_UDP_TICKS == LB_TICKS_UNANSWERED - 4, "a UDP flow must go on counting as active");

enum { BUDGET_UNIT = 1000, NS_PER_MS = 1000000 };

static const uint32_t copies_a_second[COPY_URGENCIES] = {[COPY_AT_ONCE] = UINT32_MAX,
							 [COPY_REFRESH] = 100000,
							 [COPY_ONE_WAY] = 100000,
							 [COPY_NO_HANDSHAKE] = 50000,
							 [COPY_UNFINISHED] = 50000};

/* lasts: it has had packets in two ticks. was_met: a handshake that an event or two scans have met may go on at another node. */
static enum copy_urgency urgency_of_new(uint64_t word, int32_t idle, bool was_met, bool lasts)
{
	if (word & (LB_CONN_UDP | LB_CONN_BINDING))
		return lasts ? COPY_AT_ONCE : COPY_NO_HANDSHAKE;
	if (lb_conn_is_open(word))
		return lasts || !(word & LB_CONN_ONE_WAY) ? COPY_AT_ONCE : COPY_ONE_WAY;
	if (lb_conn_lingers(word) && lasts)
		return COPY_AT_ONCE;
	if (idle > LB_TICKS_COPY)
		return COPY_NOT_DUE;
	if (lb_conn_lingers(word))
		return COPY_UNFINISHED;
	return was_met && !is_closed(word) ? COPY_UNFINISHED : COPY_NOT_DUE;
}

/* Such a flow ends with its reply, so only one that awaits it at a handover is worth a copy. */
static enum copy_urgency urgency_of_counted(uint64_t word, int32_t idle, enum copies_occasion occasion)
{
	if (occasion == COPIES_ROUTINE || (word & (LB_CONN_ANSWERED | LB_CONN_ONE_WAY | LB_CONN_NO_REPLY)) || idle > LB_TICKS_COPY)
		return COPY_NOT_DUE;
	return COPY_NO_HANDSHAKE;
}

/*
 * Was the last copy of this flow sent about the time of a takeover? The former holder may have opened one for the same client: an
 * earlier connection, or a UDP flow whose reply it could not deliver. Only a later time tells the peers which of the two lives.
 */
static bool may_have_rival(const struct copies *c, const struct copy_note *note, uint64_t word)
{
	const int16_t after = (int16_t)(note->tick - c->took_over);

	return !(word & LB_CONN_BINDING) && c->took_over && after > -LB_TICKS_COPY && after < LB_TICKS_COPY;
}

/* Has a client begun or ceased to ignore its server? A successor that is short of ports must know which connections give way. */
static inline bool has_news_of_client(const struct copies *c, const struct copy_note *note, uint32_t index, uint64_t word)
{
	struct entry e;

	if (note->is_ignored)
		return !lb_conn_awaits_ack(word);
	return lb_conn_awaits_ack(word) && entry_read(&c->tables->director, index, &e) && copy_is_ignored(c, &e);
}

static inline enum copy_urgency urgency_of(struct copies *c, struct lb_env *env, uint32_t index, enum copies_occasion occasion,
					   bool is_reported)
{
	const struct lb_conn *conn = &env->tables->conns[index];
	const uint32_t now = (uint32_t)(c->now_ns >> LB_TICK_SHIFT);
	const struct copy_note seen = note_for(conn);
	struct copy_note *note = &c->notes->at[index];
	const bool was_met = note->check == seen.check;
	const uint16_t age = (uint16_t)(now - note->tick);

	if (!was_met) {
		notes_retire(c, index, false);
		if (!note->is_shared)
			*note = seen;
	}
	if (!seen.check || note->check != seen.check)
		return COPY_NOT_DUE;
	if (!note->is_shared && is_counted(conn->word))
		return urgency_of_counted(conn->word, lb_conn_idle(conn->word, now), occasion);
	if (!note->is_shared)
		return urgency_of_new(conn->word, lb_conn_idle(conn->word, now), was_met || is_reported || occasion == COPIES_LAST,
				      note->tick != seen.tick);
	if (occasion == COPIES_ROUTINE && awaits_last_copies(c, conn->word))
		return COPY_NOT_DUE; /* its packets may be a later connection's */
	if (note->state != seen.state || has_news_of_client(c, note, index, conn->word))
		return COPY_AT_ONCE;
	if (note->tick == seen.tick)
		return COPY_NOT_DUE;
	if (note->origin || age >= (conn->word & LB_CONN_UDP ? COPIES_REFRESH_UDP_TICKS : REFRESH_TICKS))
		return COPY_REFRESH;
	if (may_have_rival(c, note, conn->word))
		return COPY_REFRESH;
	return 4 * age >= lb_conn_timeout(env, conn->addrs, conn->word) ? COPY_REFRESH : COPY_NOT_DUE;
}

static bool read_copied(const struct copies *c, uint32_t index, struct entry *e)
{
	return entry_read(&c->tables->director, index, e) && note_for(&e->conn).check;
}

static bool send_own(struct copies *c, uint32_t index)
{
	const struct copy_note *note;
	struct entry e;

	if (!read_copied(c, index, &e))
		return false;
	note = notes_find(c, &e);
	if (!note || (note->state & ~note_for(&e.conn).state)) /* only a new connection takes a state back */
		return notes_send(c, &e, COPY_NEW);
	return notes_send(c, &e, COPY_UPDATE);
}

/* A bit for each way that has a note or a client's entry. Branches on each way would cost more than the reading. */
static uint32_t ways_to_visit(const struct copies *c, uint32_t group)
{
	const struct lb_director_tables *t = &c->tables->director;
	const uint32_t first = group * LB_CONN_WAYS;
	uint32_t ways = 0;

	for (uint32_t way = 0; way < LB_CONN_WAYS; way++)
		ways |= (c->notes->at[first + way].check & 1) << way;
	if (!lb_read_once(&t->tags[group]))
		return ways;
	for (uint32_t way = 0; way < LB_CONN_WAYS; way++) {
		__builtin_prefetch((const char *)&t->conns[first + way] + 2048);
		ways |= (uint32_t)((LB_PEEK(t->conns[first + way].word) & (LB_CONN_LIVE | LB_CONN_REPLY)) == LB_CONN_LIVE) << way;
	}
	return ways;
}

static uint32_t least_ticks(const struct lb_director_tables *t)
{
	uint32_t least = t->director->tcp_ticks < LB_TICKS_LONG ? t->director->tcp_ticks : LB_TICKS_LONG;

	for (const struct lb_pool *p = t->pools; p < t->pools + (t->pool_count ?: LB_POOLS_MAX); p++)
		if (p->tcp_ticks && p->tcp_ticks < least)
			least = p->tcp_ticks;
	return least;
}

/* Events and scans share the budgets, which save up for a second at most. */
static void refill_budgets(struct copies *c, bool fills)
{
	const uint64_t ms = fills ? 1000 : (c->now_ns - c->refilled_ns) / NS_PER_MS;

	for (int i = 0; i < COPY_URGENCIES; i++) {
		const uint64_t most = (uint64_t)copies_a_second[i] * BUDGET_UNIT;

		c->budgets[i] = ms >= 1000 ? most : MIN(most, c->budgets[i] + copies_a_second[i] * ms);
	}
	c->refilled_ns = ms >= 1000 ? c->now_ns : c->refilled_ns + ms * NS_PER_MS;
}

static inline void visit(struct copies *c, struct lb_env *env, uint32_t index, enum copies_occasion occasion, bool is_reported)
{
	uint64_t *budget = &c->budgets[urgency_of(c, env, index, occasion, is_reported)];

	if (*budget >= BUDGET_UNIT && send_own(c, index))
		*budget -= BUDGET_UNIT;
}

/* Each scan begins elsewhere, so that no part of the table always finds the budgets spent. */
void copies_scan(struct copies *c, enum copies_occasion occasion)
{
	struct lb_env env = {.tables = &c->tables->director};
	const uint32_t start = (uint32_t)(c->now_ns * 0x9e3779b97f4a7c15ULL >> 32);

	c->took_over = LB_ONCE(env.tables->director->took_over) ?: c->took_over;
	c->least_ticks = least_ticks(env.tables);
	refill_budgets(c, occasion == COPIES_LAST);
	for (uint32_t i = 0; i < env.tables->groups; i++) {
		const uint32_t group = (start + i) & (env.tables->groups - 1);

		if (c->pause && i % PAUSE_GROUPS == 0)
			c->pause(c->context);
		for (uint32_t ways = ways_to_visit(c, group); ways; ways &= ways - 1)
			visit(c, &env, group * LB_CONN_WAYS + (uint32_t)__builtin_ctz(ways), occasion, false);
	}
}

/* A client's next connection must find its server, also if this one has closed by now. */
static void visit_binding(struct copies *c, struct lb_env *env, const struct flow_event *event)
{
	const uint32_t pool = env->tables->servers[lb_conn_server(event->conn.word)].pool;
	struct entry binding = {.whole = event->whole};

	env->directed6.flow = event->whole;
	lb_conn_key_bound(env, (uint32_t)event->conn.addrs, pool, &env->tables->pools[pool], &binding.conn);
	if (entry_find(env, binding, &binding))
		visit(c, env, binding.index, COPIES_ROUTINE, true);
}

static void send_proof(struct copies *c, const struct entry *client, enum copy_proof proof)
{
	uint64_t *budget = &c->budgets[COPY_REFRESH];

	if (*budget >= BUDGET_UNIT && proof_send(c, client, proof))
		*budget -= BUDGET_UNIT;
}

static void take_event(struct copies *c, struct lb_env *env, const struct flow_event *event)
{
	struct entry e = {.conn = event->conn, .whole = event->whole};

	if (event->type == LB_EVENT_REFUSED || (event->type == LB_EVENT_OPENED && lb_conn_awaits_answer(event->conn.word)))
		return;
	if (event->type == LB_EVENT_SERVER_SPOKE)
		e = entry_opposite(&e);
	if (e.conn.word & LB_CONN_BOUND)
		visit_binding(c, env, event);
	if (!entry_find(env, e, &e))
		return;
	if (event->type == LB_EVENT_CLIENT_SPOKE)
		send_proof(c, &e, COPY_PROOF_SAID);
	else if (event->type == LB_EVENT_SERVER_SPOKE)
		send_proof(c, &e, COPY_PROOF_WANTED);
	else
		visit(c, env, e.index, COPIES_ROUTINE, true);
}

/* Most entries lie in their home, and the loads of a batch overlap. */
static void prefetch(const struct copies *c, const struct flow_event *event)
{
	const struct lb_director_tables *t = &c->tables->director;
	const uint64_t hash = lb_conn_hash(t->director, &event->conn);
	const uint32_t home = lb_conn_group(t->director, hash, 0) * LB_CONN_WAYS + lb_conn_home(hash);

	__builtin_prefetch(&t->conns[home]);
	__builtin_prefetch(&c->notes->at[home]);
	__builtin_prefetch(&c->keys[home]);
}

void copies_take_events(struct copies *c, const struct flow_event *events, uint32_t count)
{
	struct lb_env env = {.tables = &c->tables->director};

	refill_budgets(c, false);
	for (uint32_t i = 0; i < count; i++)
		prefetch(c, &events[i]);
	for (uint32_t i = 0; i < count; i++)
		take_event(c, &env, &events[i]);
}

/* The holder may have a later connection of the client, which a former holder's word must not change. */
static enum copy_role role_in_table(const struct copies *c, const struct entry *e, uint32_t receiver)
{
	const uint32_t origin = notes_origin(c, e);

	if (!origin)
		return is_of_earlier_term(c, e) ? COPY_RELAYED : COPY_OWN;
	return origin == receiver ? COPY_RETURNED : COPY_RELAYED;
}

bool copies_export(struct copies *c, uint32_t index, uint32_t origin, struct copy *copy)
{
	struct lb_env env = {.tables = &c->tables->director};
	enum copy_urgency urgency;
	struct entry e;

	if (c->notes && index >= c->entries)
		return notes_export_ended(c, index - c->entries, copy);
	if (!lb_read_once(&env.tables->tags[index / LB_CONN_WAYS]) || !read_copied(c, index, &e))
		return false;
	if (!c->notes)
		return !is_counted(e.conn.word) && copy_encode(c, &e, COPY_UPDATE, copy);
	if (!notes_find(c, &e)) { /* no peer has it yet */
		urgency = urgency_of(c, &env, index, COPIES_ROUTINE, false);
		if (urgency != COPY_NOT_DUE && urgency != COPY_UNFINISHED)
			send_own(c, index);
		return false;
	}
	if (notes_origin(c, &e) != origin)
		c->notes->at[index].is_relayed = true;
	return copy_encode(c, &e, role_in_table(c, &e, origin), copy);
}

bool copies_export_event(const struct copies *c, const struct flow_event *event, struct copy *copy)
{
	const struct entry e = {.conn = event->conn, .whole = event->whole};

	if (event->type == LB_EVENT_REFUSED || is_counted(e.conn.word))
		return false;
	return copy_encode(c, &e, is_closed(e.conn.word) ? COPY_UPDATE : COPY_NEW, copy);
}
