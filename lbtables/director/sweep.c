// SPDX-License-Identifier: BSD-2-Clause
/* Expiry. Without it the data plane still forwards: new flows then replace expired ones, and loads are too high. */
#include "lbtables/director/entries.h"

enum {
	PATH_MTU_TICKS = 559, /* ten minutes: RFC 1191 section 6.3 */
	DRAIN_TICKS = 280,    /* five minutes */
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

static bool is_crowded(const struct lb_env *env, uint32_t index)
{
	return lb_tags_used(lb_read_once(&env->tables->tags[index / LB_CONN_WAYS])) >= LB_CONN_CROWDED;
}

static void sweep_entry(struct lb_env *env, uint32_t index, uint32_t now)
{
	struct lb_conn *entry = &env->tables->conns[index];
	const uint64_t word = lb_read_once(&entry->word);
	const struct lb_conn conn = {.addrs = lb_read_once(&entry->addrs), .word = word};
	const int32_t idle = lb_conn_idle(word, now);

	if (!word)
		return;
	if (idle >= lb_conn_timeout(env, conn.addrs, word) ||
	    (lb_conn_lingers(word) && idle >= LB_TICKS_REST && is_crowded(env, index))) {
		lb_conn_remove(env, index, word);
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

	for (uint32_t group = first_group; group < t->groups && group - first_group < count; group++)
		for (uint64_t used = lb_read_once(&t->tags[group]) & LB_BYTES(0x80); used; used &= used - 1)
			sweep_entry(&env, group * LB_CONN_WAYS + lb_tags_way(used), (uint32_t)(now_ns >> LB_TICK_SHIFT));
}

void director_correct_active(const struct lb_director_tables *t, uint64_t now_ns, int32_t counts[LB_SERVERS_MAX])
{
	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = lb_read_once(&t->tags[i / LB_CONN_WAYS]) ? lb_read_once(&t->conns[i].word) : 0;
		const uint32_t id = lb_conn_server(word);

		if ((word & LB_CONN_KIND) == LB_CONN_LIVE)
			counts[id] -= lb_conn_load(word) == LB_LOAD_ACTIVE && lb_conn_is_half_open(word);
		else if ((word & LB_CONN_KIND) == (LB_CONN_LIVE | LB_CONN_UDP) && t->servers[id].state <= LB_SERVER_DRAIN)
			counts[id] += lb_conn_idle(word, (uint32_t)(now_ns >> LB_TICK_SHIFT)) <
				      (word & LB_CONN_COUNTED ? LB_TICKS_SETTLED : LB_TICKS_UNANSWERED);
	}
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

/* Counts a second of a free entry. True: it has lost its address. */
static bool forget_address(struct lb_server *s)
{
	if (!s->addr_be)
		return false;
	LB_SET(s->free_s, LB_ONCE(s->free_s) + 1);
	if (LB_ONCE(s->free_s) < FREE_ADDRESS_S)
		return false;
	LB_SET(s->addr_be, 0);
	return true;
}

void director_collect(struct lb_director_tables *t, uint64_t now_ns)
{
	const uint32_t now = (uint32_t)(now_ns >> LB_TICK_SHIFT);
	const uint16_t took_over = LB_ONCE(t->director->took_over);
	bool has_forgotten = false;

	if (took_over && (uint16_t)(now + 1 - took_over) > LB_TICKS_COPY)
		__sync_val_compare_and_swap(&t->director->took_over, took_over, 0);
	for (struct lb_server *s = t->servers + 1; s < t->servers + LB_SERVERS_MAX; s++) {
		if (s->state == LB_SERVER_FREE) {
			has_forgotten |= forget_address(s);
			continue;
		}
		follow_drain(t, s, now);
		if (LB_ONCE(s->path_mtu) && (int32_t)(now - lb_read_once32(&s->path_mtu_at)) >= PATH_MTU_TICKS)
			LB_SET(s->path_mtu, 0);
		if (s->forward < LB_FORWARD_DR && LB_ONCE(s->refusal) && (int16_t)(now - LB_ONCE(s->refusal)) > LB_TICKS_SETTLED)
			LB_SET(s->refusal, 0);
	}
	if (has_forgotten)
		director_filter_servers(t);
	director_free_unused(t);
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

		if (s->state == LB_SERVER_REMOVED && !lb_read_once(lb_director_load(t, id))) {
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
