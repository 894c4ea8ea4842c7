// SPDX-License-Identifier: BSD-2-Clause
/* Expiry. Without it the data plane still forwards: new flows then replace expired ones, and loads are too high. */
#include "lbtables/director/leases.h"
#include "lbtables/director/shares.h"

enum {
	PATH_MTU_TICKS = 559, /* ten minutes: RFC 1191 section 6.3 */
	DRAIN_TICKS = 280,    /* five minutes */
	FINISHED_CROWDED = 3, /* entries of a group, from which on those of finished connections go early */
	FREE_ADDRESS_S = 900, /* replies may come after a server's last client has gone */
	/* lb_server.drained is 0, or the time in steps of two ticks from 1 on, or else this. */
	DRAIN_OVER = 255,
	DRAIN_STEPS = DRAIN_OVER - 1,
};

/* UDP has no close, so a drain would never end. A flow that needs no particular server leaves at once, and a dialogue later. */
static bool must_move(struct lb_env *env, uint64_t word)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(word));

	if ((word & LB_CONN_KIND) != (LB_CONN_LIVE | LB_CONN_UDP) || !server)
		return false;
	if (!(word & LB_CONN_COUNTED) && (lb_conn_options(env, word) & LB_POOL_PER_DATAGRAM)) /* it is older than the option */
		return true;
	if (!(word & LB_CONN_ONE_WAY) &&
	    lb_conn_passes_no_reply(word) != ((lb_conn_options(env, word) & LB_POOL_NO_REPLY) == LB_POOL_NO_REPLY))
		return true;
	if (server->state != LB_SERVER_DRAIN || !server->drained)
		return false;
	return server->drained == DRAIN_OVER ||
	       (!(word & LB_CONN_BOUND) && ((word & LB_CONN_COUNTED) || !(word & (LB_CONN_ANSWERED | LB_CONN_ONE_WAY))));
}

/* Keeps the binding of an entry's client alive, or ends it. */
static void follow_binding(struct lb_env *env, uint32_t index, const struct lb_conn *conn, uint32_t now, bool ends)
{
	const struct lb_conn6 *whole = conn->word & LB_CONN_CLIENT6 ? lb_env_conn6(env, index) : NULL;
	struct lb_lookup binding;

	if ((conn->word & (LB_CONN_BOUND | LB_CONN_REPLY)) != LB_CONN_BOUND)
		return;
	env->directed6.flow.client = whole ? lb_addr6_read(&whole->client) : (struct lb_addr6){0};
	if (lb_conn_touch_binding(env, &binding, (uint32_t)conn->addrs, lb_conn_server(conn->word), now) && ends)
		lb_conn_remove(env, binding.index, binding.conn.word);
}

/* Closed connections stay only while the table has room, because a full one makes each lookup slower. */
static bool is_in_the_way(const struct lb_env *env, uint32_t index, uint64_t word, uint32_t now)
{
	const uint32_t used = lb_tags_used(lb_read_once(&env->tables->tags[index / LB_CONN_WAYS]));

	if (used < FINISHED_CROWDED || (lb_conn_lingers(word) && lb_conn_idle(word, now) < LB_TICKS_REST))
		return false;
	return lb_conn_is_spent(&env->tables->conns[index], word, now, used);
}

/* Reads both entries of a translated connection that is open, if its client's still has this word. */
static bool read_open(struct lb_env *env, uint32_t index, uint64_t word, struct entry *client, struct entry *reply)
{
	if ((word & (LB_CONN_KIND | LB_CONN_ONE_WAY)) != LB_CONN_LIVE || !lb_conn_is_open(word))
		return false;
	if (!entry_read(env->tables, index, client) || client->conn.word != word)
		return false;
	return entry_find(env, entry_opposite(client), reply) && lb_conn_is_mate(env, &client->conn, &reply->conn);
}

/* Is it a reply's entry whose port a peer may still be using? */
static bool guards_port(struct lb_env *env, uint32_t index, uint64_t word, uint32_t now)
{
	struct entry reply, client;

	if ((word & LB_CONN_KIND) != (LB_CONN_LIVE | LB_CONN_UDP | LB_CONN_REPLY))
		return false;
	if (lb_share_idle(env, word, now) >= lb_conn_timeout(env, 0, word) || !entry_read(env->tables, index, &reply))
		return false;
	client = entry_opposite(&reply);
	return shares_must_guard(env, &client);
}

/* An open connection's reply's entry would outlive its client's (lb_note.h). */
static void expire(struct lb_env *env, uint32_t index, uint64_t word)
{
	struct entry client, reply;
	const bool has_reply = read_open(env, index, word, &client, &reply);

	if (lb_conn_remove(env, index, word) && has_reply && !lb_conn_awaits_ack(word))
		lb_conn_remove(env, reply.index, reply.conn.word);
}

/*
 * A connection counts as reset once its server has stopped retransmitting to a silent client. Until then the client may return.
 * The outage may hide retransmissions from the node, so data gets all the time that Linux gives it.
 * Behind ECMP the client's ACKs may pass another node, so there only a want of ports ends the connection.
 */
static bool end_if_abandoned(struct lb_env *env, uint32_t index, uint64_t word, uint32_t now)
{
	const int32_t patience = word & LB_CONN_FIN_SERVER ? LB_TICKS_GIVEN_UP : LB_TICKS_RETRIES;
	const uint64_t reset = lb_conn_next(word, now, LB_CONN_RESET);
	struct entry client, reply;

	if (LB_ONCE(env->tables->director->awaits) && !(lb_conn_options(env, word) & LB_POOL_BY_ARP))
		return false;
	if (lb_conn_idle(word, now) < patience || !read_open(env, index, word, &client, &reply))
		return false;
	if (lb_conn_awaits_ack(reply.conn.word)) /* only a peer knows whether the server still retransmits */
		return false;
	if (!lb_conn_ignored_for(word, reply.conn.word, now) || lb_conn_idle(reply.conn.word, now) < LB_TICKS_GIVEN_UP)
		return false;
	if (!__sync_bool_compare_and_swap(&env->tables->conns[index].word, word, reset))
		return false;
	lb_server_load_add(env, word, lb_conn_load(reset) - lb_conn_load(word));
	__sync_bool_compare_and_swap(&env->tables->conns[reply.index].word, reply.conn.word,
				     lb_conn_next(reply.conn.word, now, LB_CONN_RESET));
	return true;
}

static void sweep_entry(struct lb_env *env, uint32_t index, uint32_t now)
{
	struct lb_conn *entry = &env->tables->conns[index];
	const uint64_t word = lb_read_once(&entry->word);
	const struct lb_conn conn = {.addrs = lb_read_once(&entry->addrs), .word = word};
	const int32_t idle = lb_conn_idle(word, now);

	if (!word)
		return;
	if (is_in_the_way(env, index, word, now)) {
		lb_conn_remove(env, index, word);
	} else if (idle >= lb_conn_timeout(env, conn.addrs, word)) {
		if (!guards_port(env, index, word, now))
			expire(env, index, word);
	} else if ((word & LB_CONN_KIND) == (LB_CONN_LIVE | LB_CONN_RECORD)) {
		leases_adopt_record(env, index, now);
	} else if (lb_conn_awaits_ack(word) && end_if_abandoned(env, index, word, now)) {
		return;
	} else if (must_move(env, word)) {
		follow_binding(env, index, &conn, now, true);
		lb_conn_remove(env, index, word);
	} else if (lb_conn_is_open(word) && (word & LB_CONN_ONE_WAY) && idle >= LB_TICKS_LONG) {
		if (!(word & LB_CONN_DORMANT) && __sync_bool_compare_and_swap(&entry->word, word, word | LB_CONN_DORMANT))
			lb_server_load_add(env, word, LB_LOAD_INACTIVE - LB_LOAD_ACTIVE);
	} else if (lb_conn_is_open(word)) {
		follow_binding(env, index, &conn, now, false);
	}
}

void director_sweep(struct lb_director_tables *t, uint32_t first_group, uint32_t count, uint64_t now_ns)
{
	struct lb_env env = {.tables = t};

	leases_follow_crowding(t, now_ns);
	for (uint32_t group = first_group; group < t->groups && group - first_group < count; group++)
		for (uint64_t used = lb_read_once(&t->tags[group]) & LB_BYTES(0x80); used; used &= used - 1)
			sweep_entry(&env, group * LB_CONN_WAYS + lb_tags_way(used), (uint32_t)(now_ns >> LB_TICK_SHIFT));
}

void director_expire(struct lb_director_tables *t, uint32_t index, uint64_t word)
{
	struct lb_env env = {.tables = t};

	expire(&env, index, word);
}

static void follow_drain(const struct lb_director_tables *t, struct lb_server *s, uint32_t now)
{
	const uint32_t step = now / 2 % DRAIN_STEPS + 1, ticks = 2 * ((step + DRAIN_STEPS - s->drained) % DRAIN_STEPS);
	uint32_t next = s->state != LB_SERVER_DRAIN ? 0 : s->drained ?: step;

	if (next && s->drained && (ticks >= DRAIN_TICKS || ticks >= (t->pools[s->pool].udp_ticks ?: t->director->udp_ticks)))
		next = DRAIN_OVER;
	if (s->drained != next)
		LB_SET(s->drained, (uint8_t)next);
}

/* Counts a second of a free entry, which loses its address in the end. */
static void forget_address(struct lb_server *s)
{
	if (!s->addr_be)
		return;
	LB_SET(s->free_s, LB_ONCE(s->free_s) + 1);
	if (LB_ONCE(s->free_s) >= FREE_ADDRESS_S)
		LB_SET(s->addr_be, 0);
}

void director_collect(struct lb_director_tables *t, uint64_t now_ns)
{
	const uint32_t now = (uint32_t)(now_ns >> LB_TICK_SHIFT);
	const uint16_t took_over = LB_ONCE(t->director->took_over);

	if (took_over && (uint16_t)(now + 1 - took_over) > LB_TICKS_COPY)
		__sync_val_compare_and_swap(&t->director->took_over, took_over, 0);
	for (struct lb_server *s = t->servers + 1; s < t->servers + LB_SERVERS_MAX; s++) {
		if (s->state == LB_SERVER_FREE) {
			forget_address(s);
			continue;
		}
		follow_drain(t, s, now);
		if (LB_ONCE(s->path_mtu) && (int32_t)(now - lb_read_once32(&s->path_mtu_at)) >= PATH_MTU_TICKS)
			LB_SET(s->path_mtu, 0);
		if (s->forward < LB_FORWARD_DR && LB_ONCE(s->refusal) && (int16_t)(now - LB_ONCE(s->refusal)) > LB_TICKS_SETTLED)
			LB_SET(s->refusal, 0);
	}
	director_filter_servers(t);
	director_free_unused(t);
}

void director_forget_peers(struct lb_director_tables *t)
{
	LB_SET(t->director->awaits, LB_AWAITS_NOTHING);
	LB_SET(t->state->known_ticks[0], 0);
	LB_SET(t->state->known_ticks[1], 0);
}

bool director_has_servers(const struct lb_director_tables *t, uint32_t pool)
{
	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++)
		if (t->servers[id].pool == pool && t->servers[id].state != LB_SERVER_FREE)
			return true;
	return false;
}

void director_free_unused(struct lb_director_tables *t)
{
	uint64_t has_servers[LB_POOLS_MAX / 64] = {0};

	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		struct lb_server *s = &t->servers[id];

		if (lb_server_is_removed(s->state) && !lb_read_once(lb_director_load(t, id))) {
			lb_write_once8(&s->state, LB_SERVER_FREE);
			LB_SET(s->free_s, 0);
		}
		if (s->state == LB_SERVER_FREE)
			continue;
		has_servers[s->pool / 64] |= 1ULL << (s->pool % 64);
	}
	for (uint32_t id = 1; id < LB_POOLS_MAX; id++)
		if (t->pools[id].name && !t->pools[id].digest && !(has_servers[id / 64] >> (id % 64) & 1))
			t->pools[id].name = 0;
}
