/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_AFFINITY_H
#define FL_LBTABLES_FRONTEND_LB_AFFINITY_H
/*
 * The affinity table: bindings of clients to tasks. Its buckets are laid out and written like flows
 * (lb_flow.h), and in a full bucket the binding that was used least recently gives way.
 *
 *   key   63                     32 31           0      value 63        34  33    32     31    0
 *         | service ^ prefix length | masked client |          | last use, s | new | held | place |
 *
 * The keys of 0.2.0 lack the length. A service that it wrote keeps such keys, and so its bindings, until the length
 * changes. Keys never leave their node.
 *
 * A held binding names a task of this node, and is the truth. Any other caches the VTEP of the node that
 * holds it; a new one may not have reached that node yet. For a virtual IP (lb_vip.h) the key is a hash, and
 * the place is a task's address.
 */
#include "lbtables/frontend/lb_client6.h"
#include "lbtables/mesh/lb_flow_entry.h"

#define LB_BINDING_HELD (1ULL << 32)
#define LB_BINDING_NEW  (1ULL << 33)
enum { LB_BINDING_TIME_SHIFT = 34 };

/* ring_index: of the ring and its settings. */
lb_inline uint64_t lb_binding_key(struct lb_env *env, uint32_t ring_index, const struct lb_ring *ring,
				  const struct lb_settings *settings, uint32_t client_be)
{
	const struct lb_settings6 *settings6 = LB_ENV_IPV6(env) ? lb_env_settings6(env, ring_index) : (struct lb_settings6 *)0;
	uint32_t service = ring->service;

	if (settings->flags & (LB_ENV_IPV6(env) ? LB_SETTINGS_KEYED6 : LB_SETTINGS_KEYED))
		service ^= settings6 ? settings6->source_prefix : settings->source_prefix;
	return (uint64_t)service << 32 | lb_source_key(env, ring_index, settings->source_prefix, client_be);
}

/* Never 0, so that no binding is. */
lb_inline uint64_t lb_binding_now(struct lb_env *env)
{
	return lb_env_now_ns(env) / 1000000000 + 1;
}

lb_inline struct lb_flow_bucket *lb_bindings_of(struct lb_env *env, uint64_t key)
{
	const struct lb_config *config = lb_env_config(env);

	return config ? lb_env_bindings(env, lb_table_hash(config->table_key, key) % LB_BINDING_BUCKETS)
		      : (struct lb_flow_bucket *)0;
}

/* The binding's bits and place; 0: there is none, or it has not been used for timeout_s. */
lb_cold uint64_t lb_binding_find(struct lb_env *env, uint64_t key, uint32_t timeout_s)
{
	const struct lb_flow_bucket *bucket = env ? lb_bindings_of(env, key) : (struct lb_flow_bucket *)0;

	for (int i = 0; bucket && i < LB_WAYS; i++) {
		const uint64_t value = lb_flow_peek(&bucket->way[i], key);

		if (value && (value >> LB_BINDING_TIME_SHIFT) + timeout_s >= lb_binding_now(env))
			return value & ((1ULL << LB_BINDING_TIME_SHIFT) - 1);
	}
	return 0;
}

/* The way that has key, else the one that was used least recently. Its answer is any number to the verifier. */
lb_cold uint32_t lb_binding_way(struct lb_env *env, uint64_t key)
{
	const struct lb_flow_bucket *bucket = env ? lb_bindings_of(env, key) : (struct lb_flow_bucket *)0;
	uint64_t oldest = 0;

	for (uint32_t i = 0; bucket && i < LB_WAYS; i++) {
		if (lb_read_once(&bucket->way[i].key) == key)
			return i;
		oldest = lb_max(oldest, ~lb_read_once(&bucket->way[i].value) >> LB_BINDING_TIME_SHIFT << 3 | i);
	}
	return (uint32_t)oldest;
}

/* Makes, renews or, with binding 0, removes. If another CPU writes the same way, its binding stays. */
lb_cold int lb_binding_store(struct lb_env *env, uint64_t key, uint64_t binding)
{
	struct lb_flow_bucket *bucket = env ? lb_bindings_of(env, key) : (struct lb_flow_bucket *)0;
	struct lb_flow *way;
	uint64_t old_key, value;

	if (!bucket)
		return 0;
	way = &bucket->way[lb_binding_way(env, key) & (LB_WAYS - 1)];
	old_key = lb_read_once(&way->key);
	value = binding ? lb_binding_now(env) << LB_BINDING_TIME_SHIFT | binding : 0;
	if (old_key == key) {
		const uint64_t old_value = lb_flow_peek(way, key);

		lb_flow_update(way, old_value, value);
	} else if (binding && old_key != LB_FLOW_BUSY && __sync_val_compare_and_swap(&way->key, old_key, LB_FLOW_BUSY) == old_key) {
		lb_write_once(&way->value, value);
		lb_barrier();
		lb_release(&way->key, key); /* pairs with lb_flow_peek */
	}
	return 0;
}
#endif
