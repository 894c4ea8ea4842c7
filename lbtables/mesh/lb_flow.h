/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_FLOW_H
#define FL_LBTABLES_MESH_LB_FLOW_H
/*
 * The flow table of a task's node: which address and entry node a client used to reach a task, so
 * that replies can carry the right source and find their way back. Layout in lb_types.h.
 *
 * CPUs share it without locks. An entry is claimed by compare-and-swap of its key, its value is
 * replaced by compare-and-swap, and a value is believed only if the key is the same after it was
 * read as before.
 *
 * An established flow is never forgotten. When all 8 ways of a bucket are in use, a new flow replaces
 * one in this order: expired, closed, half-open, UDP, established, the oldest first (lb_flow_rank).
 * An established flow moves to the spill table first, and the next packet in either direction brings
 * it back. If the spill table is full too, the new flow is refused.
 */
#include "lbtables/mesh/lb_flow6.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/lb_env.h"
#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/mesh/lb_ring.h"

lb_inline struct lb_flow_bucket *lb_flow_bucket_of(struct lb_env *env,
						   const struct lb_config *config, uint64_t key)
{
	return lb_env_flows(env, lb_table_hash(config->table_key, key) & lb_flow_mask(env, config));
}

/* Where a flow was before the table had its present size, while flows move (flows.h); else NULL. */
lb_inline struct lb_flow_bucket *lb_flow_bucket_before(struct lb_env *env,
						       const struct lb_config *config, uint64_t key)
{
	const uint32_t resizing = lb_flow_resizing(env, config);
	uint32_t mask = lb_flow_mask(env, config);

	if (resizing & LB_CONFIG_FLOWS_GROW)
		mask >>= 1;
	else if (resizing)
		mask = mask << 1 | 1;
	else
		return (struct lb_flow_bucket *)0;
	return lb_env_flows(env, lb_table_hash(config->table_key, key) & mask);
}

lb_inline bool lb_task_runs(struct lb_env *env, uint32_t id)
{
	const struct lb_task *task = lb_env_task(env, id);

	return task && lb_read_once32(&task->addr_be) && task->ifindex;
}

/* The port word of a flow's frontend. */
lb_inline struct lb_port lb_flow_published(struct lb_env *env, uint64_t key, uint64_t value)
{
	return lb_port_read_via(env, lb_port_index(lb_flow_port(value), lb_flow_is_udp(key)), lb_flow_via(value));
}

lb_inline uint64_t lb_marks(struct lb_env *env, uint32_t index)
{
	const uint64_t *marks = lb_env_marks(env, index);

	return marks ? lb_read_once(marks) : 0;
}

/* Set before the flow that needs the mark is stored. */
lb_inline void lb_mark(struct lb_env *env, struct lb_mark mark)
{
	uint64_t *marks = lb_env_marks(env, mark.index);

	if (marks && !(lb_read_once(marks) & mark.bit))
		__sync_fetch_and_or(marks, mark.bit);
}

/* After a miss in the bucket. lb_flow_insert marks and spills before it claims the way, so the fence lets a reader that
 * has seen the claim see both. */
lb_inline bool lb_flow_may_be_spilled(struct lb_env *env, uint64_t key)
{
	const struct lb_mark mark = lb_spill_mark(key);

	lb_fence(env);
	return lb_marks(env, mark.index) & mark.bit;
}

/* 1,024 ticks, at least four minutes: longer than a handshake or the wait for a last ACK. */
enum { LB_EVICTION_EPOCH_BITS = 10 };

/* The bits of a word of the eviction filter that still count. */
lb_inline uint32_t lb_eviction_bits(uint64_t word, uint32_t now)
{
	const uint32_t epochs = LB_FLOW_TICKS_MASK >> LB_EVICTION_EPOCH_BITS;

	return (((now >> LB_EVICTION_EPOCH_BITS) - (uint32_t)(word >> 32)) & epochs) <= 1 ? (uint32_t)word : 0;
}

/* May the task have a socket for this key although no flow has it? The fence is as above. */
lb_inline bool lb_flow_may_be_evicted(struct lb_env *env, uint64_t key)
{
	const struct lb_mark mark = lb_eviction_mark(key);
	uint64_t word;

	lb_fence(env);
	word = lb_marks(env, mark.index);
	return (word & mark.bit) && lb_eviction_bits(word, lb_env_ticks(env));
}

lb_cold int lb_flow_note_eviction(struct lb_env *env, uint64_t key, uint32_t now)
{
	const struct lb_mark mark = lb_eviction_mark(key);
	uint64_t *word = env ? lb_env_marks(env, mark.index) : (uint64_t *)0;

	for (int tries = 0; word && tries < 4; tries++) {
		const uint64_t old = lb_read_once(word);
		const uint64_t next = (uint64_t)(now >> LB_EVICTION_EPOCH_BITS) << 32 |
				      lb_eviction_bits(old, now) | mark.bit;

		if (old == next || __sync_val_compare_and_swap(word, old, next) == old)
			break;
	}
	return 0;
}

/* The value of a spilled flow; 0: there is none. */
lb_inline uint64_t lb_flow_spilled(struct lb_env *env, uint64_t key, uint16_t target_port_be)
{
	const struct lb_spill_key spill_key = {key, target_port_be};

	return lb_flow_may_be_spilled(env, key) ? lb_spill_get(env, &spill_key) : 0;
}

/* The way of key's bucket that gives way to a new flow, and its rank: way | rank << 3. Rank 0: none
 * does. A function of its own: its answer is any number to the verifier. */
lb_cold int lb_flow_victim(struct lb_env *env, uint64_t key, uint32_t now)
{
	const struct lb_config *config;
	struct lb_flow_bucket *bucket;
	uint64_t best = 0;

	if (!env)
		return 0;
	config = lb_env_config(env);
	if (!config)
		return 0;
	bucket = lb_flow_bucket_of(env, config, key);
	if (!bucket)
		return 0;
	/* Most buckets have an empty way, and ranking costs a new flow a fifth of its instructions. */
#pragma GCC unroll 8
	for (int i = 0; i < LB_WAYS; i++)
		if (!lb_read_once(&bucket->way[i].key))
			return LB_RANK_EMPTY << 3 | i;
	for (int i = 0; i < LB_WAYS; i++) {
		uint64_t way_key = lb_read_once(&bucket->way[i].key);
		uint64_t way_value = lb_read_once(&bucket->way[i].value);
		uint64_t score = lb_flow_rank(config, way_key, way_value, now);

		score = score << 32 | lb_flow_age(way_value, now);
		score = score << 3 | (uint32_t)i;
		if (way_key == LB_FLOW_BUSY)
			score = 0;
		best = lb_max(best, score);
	}
	return (int)((best >> 35) << 3 | (best & (LB_WAYS - 1)));
}

/* Copies an established flow to the spill table, unless its task or its port is gone. Not 0: no room. */
lb_inline int lb_flow_spill(struct lb_env *env, uint64_t key, uint64_t value)
{
	const struct lb_port port = lb_flow_published(env, key, value);
	const struct lb_spill_key spill_key = {.flow = key, .target_port_be = port.target_port_be};

	if (!port.ring || !lb_task_runs(env, lb_flow_task(key)))
		return 0;
	lb_mark(env, lb_spill_mark(key));
	return lb_spill_put(env, &spill_key, value, true);
}

/* Writes a new flow: 0, or the reason to drop its packet, which is never let through without a flow. An IPv6
 * flow's client is lb_packet6.flow_client. */
lb_cold int lb_flow_insert(struct lb_env *env, uint64_t key, uint64_t value)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_flow_bucket *bucket;
	struct lb_packet6 *p6;
	struct lb_flow *way;
	uint64_t old_key, old_value;
	uint32_t victim, rank;

	if (!config)
		return LB_REASON_DROP_INTERNAL;
	if (LB_ENV_PAUSED(env))
		return LB_REASON_DROP_FLOW_RACE;
	victim = (uint32_t)lb_flow_victim(env, key, lb_flow_ticks(value));
	bucket = lb_flow_bucket_of(env, config, key);
	if (!bucket)
		return LB_REASON_DROP_INTERNAL;
	way = &bucket->way[victim & (LB_WAYS - 1)];
	old_key = lb_acquire(way, key);
	old_value = lb_read_once(&way->value);
	p6 = lb_packet6(env);
	if (p6 && old_key && lb_flow6_peek(bucket, victim, old_key, &p6->evicted_client) != old_value)
		return LB_REASON_DROP_FLOW_RACE;
	/* Ranked again: another CPU may have put an established flow there meanwhile. */
	__asm__ __volatile__("" : "+r"(value)); /* here and below: taking a word apart again is cheaper than stack slots */
	rank = lb_flow_rank(config, old_key, old_value, lb_flow_ticks(value));
	if (old_key == LB_FLOW_BUSY || rank != victim >> 3)
		return LB_REASON_DROP_FLOW_RACE;
	/* Spilled before the way is claimed, so that a lookup finds the flow at any moment. */
	if (rank == LB_RANK_ESTABLISHED && lb_flow_spill(env, old_key, old_value))
		return LB_REASON_DROP_FLOW_FULL;
	__asm__ __volatile__("" : "+r"(value), "+r"(old_key), "+r"(old_value));
	/* In a handshake, half-closed, or closed a moment ago: its port stays taken while its socket lives. */
	if (rank > LB_RANK_UDP && rank != LB_RANK_EMPTY && !lb_flow_is_udp(old_key) &&
	    (rank != LB_RANK_EXPIRED || lb_flow_is_open(old_value)))
		lb_flow_note_eviction(env, old_key, lb_flow_ticks(value));
	/* If another CPU was faster, it has spilled the same flow. A successful swap is fully ordered. */
	if (__sync_val_compare_and_swap(&way->key, old_key, LB_FLOW_BUSY) != old_key)
		return LB_REASON_DROP_FLOW_RACE;
	lb_write_once(&way->value, value);
	if (p6)
		lb_addr6_write(lb_flow6_client(bucket, victim), p6->flow_client);
	lb_barrier();
	lb_release(&way->key, key); /* pairs with lb_flow_peek */
	if (rank < LB_RANK_CLOSED)
		lb_env_count(env, LB_REASON_FLOW_EVICTED);
	return 0;
}

/* Stores a new value for a flow that stays in the spill table. That needs no room. */
lb_cold int lb_flow_update_spilled(struct lb_env *env, uint64_t key, uint16_t target_port_be,
				   uint64_t value)
{
	const struct lb_spill_key spill_key = {key, target_port_be};

	return env ? lb_spill_put(env, &spill_key, value, false) : -1;
}

/* Gives a spilled flow a new value, and brings it back into its bucket if there is room. */
lb_inline void lb_flow_unspill(struct lb_env *env, uint64_t key, uint16_t target_port_be,
			       uint64_t value)
{
	const struct lb_spill_key spill_key = {key, target_port_be};

	if (lb_flow_insert(env, key, value))
		lb_spill_put(env, &spill_key, value, false);
	else
		lb_spill_remove(env, &spill_key);
}

lb_inline bool lb_flow_swap_in(struct lb_flow_bucket *bucket, uint64_t key, uint64_t old_value,
			       uint64_t new_value)
{
	for (int i = 0; bucket && i < LB_WAYS; i++)
		if (lb_flow_peek(&bucket->way[i], key) == old_value)
			return __sync_val_compare_and_swap(&bucket->way[i].value, old_value, new_value) ==
			       old_value;
	return false;
}

/* Replaces the value of a flow that a lookup found: 0, or LB_REASON_DROP_FLOW_RACE. */
lb_cold int lb_flow_replace(struct lb_env *env, uint64_t key, uint64_t old_value, uint64_t new_value)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;

	if (config &&
	    (lb_flow_swap_in(lb_flow_bucket_of(env, config, key), key, old_value, new_value) ||
	     lb_flow_swap_in(lb_flow_bucket_before(env, config, key), key, old_value, new_value)))
		return 0;
	return LB_REASON_DROP_FLOW_RACE;
}

/* Empties the way of a flow that a lookup found: 0, or LB_REASON_DROP_FLOW_RACE. */
lb_cold int lb_flow_erase(struct lb_env *env, uint64_t key, uint64_t value)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;

	for (int old = 0; config && old < 2; old++) {
		struct lb_flow_bucket *bucket = old ? lb_flow_bucket_before(env, config, key) : lb_flow_bucket_of(env, config, key);

		for (int i = 0; bucket && i < LB_WAYS; i++)
			if (lb_flow_peek(&bucket->way[i], key) == value)
				return __sync_val_compare_and_swap(&bucket->way[i].key, key, 0) == key ? 0 : LB_REASON_DROP_FLOW_RACE;
	}
	return LB_REASON_DROP_FLOW_RACE;
}
#endif
