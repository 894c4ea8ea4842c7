/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_POOL_H
#define FL_LBTABLES_DIRECTOR_LB_POOL_H
/* The schedulers. They pick as IPVS does: members are scanned in its order, and the first of equals wins. */
#include "lbtables/director/lb_director_env.h"
#include "lbtables/director/lb_failure.h"
#include "lbtables/packet/lb_hash.h"

enum { LB_POOL_ACTIVE_SHIFT = 8, LB_POOL_TURN_TRIES = 4, LB_POOL_STEP = 8, LB_POOL_REDRAWS = 8 };

/*
 * Closed one-way flows linger 13 times as long as others. At full weight they would send all clients to a new server for minutes.
 */
lb_inline uint64_t lb_pool_inactive(const struct lb_server *server, uint64_t flows)
{
	const uint64_t inactive = (int64_t)flows > 0 ? flows >> 32 : 0;

	return inactive > 256 && server->forward >= LB_FORWARD_DR ? 240 + inactive / 16 : inactive;
}

/* The enum lb_resort that admits a server in this state, or 0. */
lb_inline uint32_t lb_pool_resort_of(uint32_t state)
{
	if (state == LB_SERVER_EJECTED)
		return LB_RESORT_EJECTED;
	if (state == LB_SERVER_CLOSED)
		return LB_RESORT_CLOSED;
	return state == LB_SERVER_STANDBY ? LB_RESORT_STANDBY : 0;
}

/* May a server that is not active be picked, or any server for a retry? Only a SYN avoids an ejected one. */
lb_inline bool lb_pool_admits(struct lb_env *env, struct lb_pick *pick, uint32_t id, uint32_t state)
{
	pick->passed |= state == LB_SERVER_ACTIVE || state == LB_SERVER_EJECTED;
	if (pick->is_last_resort)
		return pick->resort & lb_pool_resort_of(state);
	if (!pick->avoided)
		return state == LB_SERVER_EJECTED && pick->unlimited;
	if (id == pick->avoided || id == pick->earlier)
		return false;
	if (state != LB_SERVER_ACTIVE && !(pick->resort & lb_pool_resort_of(state)))
		return false;
	return (pick->resort & LB_RESORT_FAILED) || !lb_has_just_failed(lb_env_state(env), id, pick->port_be, pick->now);
}

/* Considers one server for *pick. 1: the scan is over. */
lb_inline int lb_pool_visit(struct lb_env *env, struct lb_pick *pick, uint32_t id)
{
	const struct lb_server *server = lb_env_server(env, id);
	uint32_t state, weight, limit, active = 0;
	uint64_t flows = 0, load;

	if (!server)
		return 0;
	/* A stale cell may name an id that is just being reused. The writer stores the state last. */
	state = lb_acquire(server, state);
	if (__builtin_expect(state != LB_SERVER_ACTIVE || pick->avoided, 0) && !lb_pool_admits(env, pick, id, state))
		return 0;
	if (server->pool != pick->pool || !LB_ONCE(server->ifindex))
		return 0;
	if (pick->ipv4_only && lb_server_is_ipv6(server))
		return 0;
	weight = LB_ONCE(server->weight);
	limit = LB_ONCE(server->max_connections);
	if (limit || pick->scheduler > LB_POOL_TURN) {
		const uint64_t *word = lb_env_server_load(env, id);

		flows = word ? lb_read_once(word) : 0;
		/* A close may be counted before its open, and then borrows from the upper half. */
		active = (int32_t)flows > 0 ? (uint32_t)flows : 0;
	}
	if (limit && active >= limit && !pick->unlimited) {
		pick->full = true;
		return 0;
	}
	if (weight > pick->heaviest)
		pick->heaviest = weight;
	if (pick->scheduler <= LB_POOL_TURN || (pick->scheduler == LB_POOL_NQ && !active)) {
		if (weight < pick->level)
			return 0;
		pick->server = id;
		return 1;
	}
	if (pick->scheduler == LB_POOL_FO)
		load = 1;
	else if (pick->scheduler == LB_POOL_SED || pick->scheduler == LB_POOL_NQ)
		load = (uint64_t)active + 1;
	else
		load = ((uint64_t)active << LB_POOL_ACTIVE_SHIFT) + lb_pool_inactive(server, flows);
	if (pick->scheduler == LB_POOL_LC)
		weight = 1;
	if (!pick->server || pick->load * weight > load * pick->weight) {
		pick->server = id;
		pick->load = load;
		pick->weight = weight;
	}
	return 0;
}

/* Visits some members from pick->position on, and steps past them. 1: the scan is over. A call costs half as much as a visit. */
lb_cold int lb_pool_step(struct lb_env *env, struct lb_pick *pick, uint64_t members)
{
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_POOL_STEP; i++) {
		uint32_t id;

		if (!env || !pick || pick->position >= lb_run_count(members))
			return 1;
		id = lb_env_cell(env, lb_run_first(members) + pick->position++);
		if (!pick->after && lb_pool_visit(env, pick, id))
			return 1;
		if (id == pick->after)
			pick->after = 0;
	}
	return 0;
}

/* From a position to the end. Returns the pick. */
lb_cold uint32_t lb_pool_scan(struct lb_env *env, struct lb_pick *pick, uint64_t members, uint32_t from)
{
	if (!env || !pick)
		return 0;
	pick->position = from;
	LB_NO_UNROLL
	for (int i = 0; i < LB_POOL_SERVERS_MAX / LB_POOL_STEP; i++)
		if (lb_pool_step(env, pick, members))
			break;
	return pick->server;
}

/* Through all members, from a position that the hash gives. */
lb_inline uint32_t lb_pool_scan_around(struct lb_env *env, struct lb_pick *pick, uint64_t members, uint64_t hash)
{
	if (lb_pool_scan(env, pick, members, lb_ring_slot(hash << 32, lb_run_count(members))))
		return pick->server;
	return lb_pool_scan(env, pick, members, 0);
}

lb_inline uint64_t *lb_pool_cursor(struct lb_env *env, uint32_t pool_id)
{
	struct lb_director_state *state = lb_env_state(env);

	return state ? &state->cursors[lb_cursor_place(pool_id)] : (uint64_t *)0;
}

/* wrr gives a connection to each member of at least the round's weight, in rounds of falling weight. */
lb_inline void lb_pool_turn(struct lb_env *env, struct lb_pick *pick, const struct lb_pool *pool, uint64_t cursor)
{
	const uint64_t members = lb_read_once(&pool->members);
	const uint32_t step = LB_ONCE(pool->step);

	pick->server = 0;
	pick->level = step ? (uint32_t)(cursor >> 32) : 0;
	if (!lb_pool_scan(env, pick, members, (uint32_t)cursor)) {
		pick->level = pick->level > step ? pick->level - step : LB_ONCE(pool->top);
		/* The heavier members are full: their rounds are skipped. */
		if (!lb_pool_scan(env, pick, members, 0) && pick->heaviest && step) {
			pick->level = (pick->heaviest - 1) / step * step + 1;
			lb_pool_scan(env, pick, members, 0);
		}
	}
	pick->load = cursor;
}

/* 0: another CPU has taken this turn. */
lb_cold int lb_pool_take_turn(struct lb_env *env, struct lb_pick *pick)
{
	struct lb_pool *pool = env && pick ? lb_env_pool(env, pick->pool) : (struct lb_pool *)0;
	uint64_t *cursor = pool ? lb_pool_cursor(env, pick->pool) : (uint64_t *)0;

	if (!pool || !cursor)
		return 1;
	lb_pool_turn(env, pick, pool, lb_read_once(cursor));
	return !pick->server ||
	       __sync_val_compare_and_swap(cursor, pick->load, (uint64_t)pick->level << 32 | pick->position) == pick->load;
}

lb_cold int lb_pool_draw(struct lb_env *env, struct lb_pick *pick, uint64_t ring, uint64_t hash)
{
	return env && pick && lb_run_count(ring) &&
	       lb_pool_visit(env, pick, lb_env_cell(env, lb_run_first(ring) + lb_ring_slot(hash, lb_run_count(ring))));
}

/* For a draw that has met an ejected or avoided server. A scan would ignore the weights. */
lb_cold uint32_t lb_pool_redraw(struct lb_env *env, struct lb_pick *pick, uint64_t ring, uint64_t hash)
{
	LB_NO_UNROLL
	for (uint64_t i = 0; env && pick && i < LB_POOL_REDRAWS && !pick->server; i++) {
		hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15ULL + 1;
		lb_pool_draw(env, pick, ring, hash);
	}
	return 0;
}

/* A server for a new flow; 0: none takes it. In: pick->pool, unlimited and avoided. hash: for the ring. */
lb_inline uint32_t lb_pool_schedule(struct lb_env *env, struct lb_pick *pick, uint64_t hash)
{
	const struct lb_pool *pool = lb_env_pool(env, pick->pool);
	uint64_t members;

	if (!pool)
		return 0;
	pick->scheduler = LB_ONCE(pool->scheduler);
	pick->server = pick->level = pick->heaviest = pick->after = 0;
	pick->full = pick->passed = false;
	members = lb_read_once(&pool->members);
	if (pick->scheduler == LB_POOL_TURN) {
		LB_NO_UNROLL
		for (int i = 0; i < LB_POOL_TURN_TRIES; i++)
			if (lb_pool_take_turn(env, pick))
				break;
		return pick->server;
	}
	if (pick->scheduler != LB_POOL_HASH && pick->scheduler != LB_POOL_TWOS)
		return lb_pool_scan(env, pick, members, 0);
	if (!lb_pool_draw(env, pick, lb_read_once(&pool->ring), hash) && pick->scheduler == LB_POOL_TWOS)
		lb_pool_draw(env, pick, lb_read_once(&pool->ring), hash << 32);
	if (!pick->server && pick->passed)
		lb_pool_redraw(env, pick, lb_read_once(&pool->ring), hash);
	if (pick->server)
		return pick->server;
	return lb_pool_scan_around(env, pick, members, hash);
}

lb_inline uint32_t lb_pool_resort_to(struct lb_env *env, struct lb_pick *pick, uint8_t resort, uint64_t members, uint64_t hash)
{
	pick->resort = resort;
	return lb_pool_scan_around(env, pick, members, hash);
}

/*
 * For a SYN that lb_pool_schedule has found no server for, because some are ejected. 0: there is none.
 *
 *   the active servers   the SYN goes to
 *   are full             an ejected one, which may be back or only slow
 *   are all ejected      a backup or else a closed server, which the daemon is about to call in; else an ejected one
 */
lb_cold uint32_t lb_pool_last_resort(struct lb_env *env, struct lb_pick *pick, uint64_t hash)
{
	const struct lb_pool *pool = env && pick ? lb_env_pool(env, pick->pool) : (const struct lb_pool *)0;
	uint64_t members;

	if (!pool || !pick->passed || pick->unlimited)
		return 0;
	members = lb_read_once(&pool->members);
	pick->is_last_resort = true;
	pick->scheduler = LB_POOL_TURN;
	pick->avoided = 0;
	pick->level = 0;
	if (!pick->full && !(LB_PEEK(pool->options) & LB_POOL_RESETS)) {
		if (lb_pool_resort_to(env, pick, LB_RESORT_STANDBY, members, hash))
			return pick->server;
		if (lb_pool_resort_to(env, pick, LB_RESORT_CLOSED, members, hash))
			return pick->server;
	}
	return lb_pool_resort_to(env, pick, LB_RESORT_EJECTED, members, hash);
}

/* Picks the node's own server for a packet that another director has placed. The writer lists it first. 0: there is none. */
lb_cold uint32_t lb_pool_own(struct lb_env *env, struct lb_pick *pick)
{
	const struct lb_pool *pool = env && pick ? lb_env_pool(env, pick->pool) : (const struct lb_pool *)0;
	const uint32_t id = pool ? lb_env_cell(env, lb_run_first(lb_read_once(&pool->members))) : 0;
	const struct lb_server *server = id ? lb_env_server(env, id) : (const struct lb_server *)0;

	if (!pick || !server || server->pool != pick->pool || server->forward != LB_FORWARD_LOCAL || !LB_ONCE(server->is_director))
		return 0;
	pick->unlimited = false;
	return pick->server = id;
}

/* Replaces pick->server by the next usable member, which may be the same. 0: there is none. */
lb_cold uint32_t lb_pool_next(struct lb_env *env, struct lb_pick *pick)
{
	const struct lb_pool *pool = env && pick ? lb_env_pool(env, pick->pool) : (const struct lb_pool *)0;

	if (!pool)
		return 0;
	pick->after = (uint16_t)pick->server;
	pick->scheduler = LB_POOL_TURN;
	pick->server = pick->level = 0;
	if (lb_pool_scan(env, pick, lb_read_once(&pool->members), 0))
		return pick->server;
	pick->after = 0;
	return lb_pool_scan(env, pick, lb_read_once(&pool->members), 0);
}

/* The LB_POOL_* of the service with this ring. */
lb_inline uint32_t lb_ring_options(struct lb_env *env, uint32_t ring)
{
	const struct lb_settings *settings = lb_env_settings(env, ring);
	const struct lb_pool *pool = settings ? lb_env_pool(env, LB_PEEK(settings->pool)) : (const struct lb_pool *)0;

	return pool ? LB_PEEK(pool->options) : 0;
}
#endif
