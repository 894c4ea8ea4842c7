/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_FLOW6_H
#define FL_LBTABLES_MESH_LB_FLOW6_H
/* Where the two flow tables differ: an IPv6 flow has its client's whole address beside it. */
#include "lbtables/packet/lb_addr6.h"
#include "lbtables/lb_env.h"
#include "lbtables/mesh/lb_flow_entry.h"

lb_inline struct lb_addr6 *lb_flow6_client(const struct lb_flow_bucket *bucket, uint32_t way)
{
	return &((struct lb_flow_bucket6 *)(uintptr_t)bucket)->client[way % LB_WAYS];
}

/* Starts the loads of a bucket's clients beside that of its keys. BPF has no prefetch. */
lb_inline void lb_flow6_fetch(const struct lb_flow_bucket *bucket, uint32_t ways)
{
#pragma GCC unroll 2
	for (uint32_t way = 0; way < ways; way += LB_WAYS / 2)
		(void)lb_read_once(&lb_flow6_client(bucket, way)->half[0]);
}

/* As lb_flow_peek. *client is the flow's if there is one, and else stays. */
lb_inline uint64_t lb_flow6_peek(const struct lb_flow_bucket *bucket, uint32_t way, uint64_t key, struct lb_addr6 *client)
{
	const struct lb_flow *flow = &bucket->way[way % LB_WAYS];
	const struct lb_addr6 *whole;
	struct lb_addr6 read;
	uint64_t value;

	if (lb_acquire(flow, key) != key)
		return 0;
	value = lb_read_once(&flow->value);
	whole = lb_flow6_client(bucket, way);
	lb_after(whole, value); /* one chain: key, value, client, key */
	read = lb_addr6_read(whole);
	lb_after(flow, read.half[1]);
	lb_barrier();
	if (lb_read_once(&flow->key) != key)
		return 0;
	*client = read;
	return value;
}

/* lb_flow_peek in the current family's table. An IPv6 flow's client goes to lb_packet6.flow_client. */
lb_inline uint64_t lb_flow_read(struct lb_packet6 *p6, const struct lb_flow_bucket *bucket, uint32_t way, uint64_t key)
{
	return p6 ? lb_flow6_peek(bucket, way, key, &p6->flow_client) : lb_flow_peek(&bucket->way[way], key);
}

/* Is the flow that was last read another client's, whose pseudo address is the same? */
lb_inline bool lb_flow_collides(const struct lb_packet6 *p6)
{
	return p6 && !lb_addr6_equal(p6->flow_client, p6->client);
}

lb_inline uint32_t lb_flow_mask(struct lb_env *env, const struct lb_config *config)
{
	const struct lb_config6 *config6;

	if (!LB_ENV_IPV6(env))
		return config->flow_mask;
	config6 = lb_env_config6(env);
	return config6 ? config6->flow_mask : 0;
}

/* LB_CONFIG_FLOWS_GROW, LB_CONFIG_FLOWS_SHRINK or 0. */
lb_inline uint32_t lb_flow_resizing(struct lb_env *env, const struct lb_config *config)
{
	const struct lb_config6 *config6;

	if (!LB_ENV_IPV6(env))
		return config->flags & (LB_CONFIG_FLOWS_GROW | LB_CONFIG_FLOWS_SHRINK);
	config6 = lb_env_config6(env);
	return config6 ? config6->flags : 0;
}

lb_inline uint32_t lb_alias_max(struct lb_env *env)
{
	(void)env;
	return LB_ENV_IPV6(env) ? LB_ALIAS6_MAX : LB_ALIAS_MAX;
}

/* The alias index of a flow's value. */
lb_inline uint32_t lb_alias_index(struct lb_env *env, uint64_t value)
{
	return (uint32_t)value >> LB_FLOW_ALIAS_SHIFT & lb_alias_max(env);
}

/* A spilled flow's value, 0: none. It sets lb_packet6.flow_client. */
lb_inline uint64_t lb_spill_get(struct lb_env *env, const struct lb_spill_key *key)
{
	const struct lb_spilled6 *flow;
	struct lb_packet6 *p6;

	if (!LB_ENV_IPV6(env))
		return lb_env_spill_get(env, key);
	p6 = lb_packet6(env);
	flow = lb_env_spill6_get(env, key);
	if (!p6 || !flow)
		return 0;
	p6->flow_client = flow->client;
	return flow->value;
}

/* evicted: the client is lb_packet6.evicted_client, and not flow_client. Not 0: the table is full. */
lb_inline int lb_spill_put(struct lb_env *env, const struct lb_spill_key *key, uint64_t value, bool evicted)
{
	struct lb_packet6 *p6;

	if (!LB_ENV_IPV6(env))
		return lb_env_spill_put(env, key, value);
	p6 = lb_packet6(env);
	if (!p6)
		return -1;
	p6->spilled = (struct lb_spilled6){value, evicted ? p6->evicted_client : p6->flow_client};
	return lb_env_spill6_put(env, key, &p6->spilled);
}

lb_inline void lb_spill_remove(struct lb_env *env, const struct lb_spill_key *key)
{
	if (LB_ENV_IPV6(env))
		lb_env_spill6_remove(env, key);
	else
		lb_env_spill_remove(env, key);
}

/* The next flow that is written is the current packet's. */
lb_inline void lb_flow_is_next(struct lb_packet6 *p6)
{
	if (p6)
		p6->flow_client = p6->client;
}
#endif
