/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_RATE_H
#define FL_LBTABLES_FRONTEND_LB_RATE_H
/*
 * The rate limit: SYNs a second from one source prefix to one service, at the entry node. Each source has a token
 * bucket one second deep (ITU-T I.371's GCRA), shared by all CPUs. A dropped SYN writes nothing, so a flood from
 * one source causes at most `rate` stores a second.
 *
 * Sources have tags and share no token bucket: otherwise a flood with forged sources would empty all of them, and
 * lock every client out. A new source replaces the way with the least debt, so heavy senders stay, and a full table
 * errs towards admitting.
 */
#include "lbtables/frontend/lb_index.h"
#include "lbtables/mesh/lb_ring.h"

enum {
	LB_RATE_UNIT_BITS = 4,
	LB_RATE_TIME_BITS = 40,
	LB_RATE_SECOND = 1000 * 1000 * 1000 >> LB_RATE_UNIT_BITS,
	LB_RATE_TRIES = 4, /* to store, against other CPUs */
};
#define LB_RATE_TIME_MASK ((1ULL << LB_RATE_TIME_BITS) - 1)

/* How far a way's time lies ahead. Another CPU may have read the clock later, so that can be more than a second;
 * far more is a time in the past. No branches: the verifier would follow them for each way. */
lb_inline uint64_t lb_rate_debt(uint64_t way, uint64_t now)
{
	const uint64_t ahead = (way - now) & LB_RATE_TIME_MASK;
	uint64_t current = (uint64_t)((int64_t)(ahead - 2ULL * LB_RATE_SECOND) >> 63);

	__asm__ __volatile__("" : "+r"(current));
	return ahead & current;
}

/* The way that has the tag of hash, or else the way with the least debt. */
lb_cold uint32_t lb_rate_way(struct lb_env *env, uint64_t hash, uint64_t now)
{
	const struct lb_floods *floods = env ? lb_env_floods(env) : (const struct lb_floods *)0;
	uint64_t least = INT64_MAX;
	const uint64_t *ways;

	if (!floods)
		return 0;
	ways = floods->rates[hash % LB_RATE_BUCKETS].way;
#pragma GCC unroll 8
	for (uint32_t i = 0; i < LB_RATE_WAYS; i++)
		if (!((lb_read_once(&ways[i]) ^ hash) >> LB_RATE_TIME_BITS))
			return i;
	for (uint32_t i = 0; i < LB_RATE_WAYS && least >= LB_RATE_WAYS; i++) { /* until one has no debt */
		const uint64_t score = lb_rate_debt(lb_read_once(&ways[i]), now) * LB_RATE_WAYS + i;
		uint64_t less = (uint64_t)((int64_t)(score - least) >> 63);

		__asm__ __volatile__("" : "+r"(less));
		least += (score - least) & less;
	}
	return least % LB_RATE_WAYS;
}

/* Adds cost, which may be negative, to the debt of the source with this hash. False: that would exceed a second. */
lb_inline bool lb_rate_add(struct lb_env *env, uint64_t hash, int64_t cost)
{
	struct lb_floods *floods = lb_env_floods(env);
	uint64_t now;

	if (!floods)
		return true;
	now = lb_env_now_ns(env) >> LB_RATE_UNIT_BITS;
	for (int i = 0; i < LB_RATE_TRIES; i++) {
		uint64_t *way = &floods->rates[hash % LB_RATE_BUCKETS].way[lb_rate_way(env, hash, now) % LB_RATE_WAYS];
		const uint64_t old = lb_read_once(way);
		const int64_t debt = (old ^ hash) >> LB_RATE_TIME_BITS ? cost : (int64_t)lb_rate_debt(old, now) + cost;
		const uint64_t next = (hash & ~LB_RATE_TIME_MASK) | ((now + (uint64_t)debt) & LB_RATE_TIME_MASK);

		if (debt > LB_RATE_SECOND)
			return false;
		if (__sync_val_compare_and_swap(way, old, next) == old)
			break;
	}
	return true;
}

/*
 * Charges a source for syns SYNs to the service of this ring; -1 refunds one. 0: the source is over the limit.
 * Nodes are exempt, as from access rules, because all tasks of a node share its address.
 */
lb_cold int lb_rate_charge(struct lb_env *env, uint32_t ring_index, uint32_t source_be, int32_t syns)
{
	const struct lb_settings *settings;
	const struct lb_config *config;
	const struct lb_ring *ring;
	uint32_t rate;
	uint64_t key;

	if (!env)
		return 1;
	config = lb_env_config(env);
	ring = lb_env_ring(env, ring_index);
	settings = lb_env_settings(env, ring_index);
	rate = settings ? lb_read_once32(&settings->rate) : 0;
	if (!config || !ring || !rate)
		return 1;
	key = (uint64_t)ring->service << 32 | lb_rate_key(env, ring_index, LB_PEEK(settings->rate_prefix), source_be);
	return lb_rate_add(env, lb_flow_hash_words(config->key, key, config->table_key), (int64_t)syns * (LB_RATE_SECOND / rate)) ||
	       lb_client_is_node(env, config, source_be);
}

/* Does the port's service have a limit? The fast path leaves such SYNs to the whole decision. */
lb_inline bool lb_rate_is_limited(struct lb_env *env, uint32_t ring_index)
{
	const struct lb_settings *settings = lb_env_settings(env, ring_index);

	return settings && LB_PEEK(settings->rate);
}

/* XDP has charged a SYN and leaves it to tc, which will charge it again. */
lb_inline void lb_rate_refund(struct lb_env *env, const struct lb_arrival *a)
{
	if (a->opening && !a->tunnel && (a->port.flags & LB_PORT_SETTINGS))
		lb_rate_charge(env, a->port.ring, a->saddr_be, -1);
}
#endif
