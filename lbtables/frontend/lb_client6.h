/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_CLIENT6_H
#define FL_LBTABLES_FRONTEND_LB_CLIENT6_H
/* The lookups that need a whole IPv6 address: the mesh's own addresses, source prefixes, access rules. */
#include "lbtables/frontend/lb_index.h"
#include "lbtables/packet/lb_addr6.h"

/* An address's entry and id. NULL: it is no address of the mesh. */
lb_inline const struct lb_address6 *lb_address6_find(struct lb_env *env, const struct lb_config *config, struct lb_addr6 a,
						     uint32_t *id)
{
	const struct lb_config6 *config6 = lb_env_config6(env);
	const struct lb_address6 *entry;

	*id = config6 ? lb_read_once16(&config6->hints[lb_address6_hint(a)]) : 0;
	entry = lb_env_address6(env, *id);
	if (__builtin_expect(entry && lb_addr6_equal(lb_addr6_read(&entry->addr), a), 1))
		return entry;
	*id = lb_index_find(env, config, lb_address6_key(config, a), LB_INDEX_ADDRESS6);
	entry = lb_env_address6(env, *id);
	return entry && lb_addr6_equal(lb_addr6_read(&entry->addr), a) ? entry : (const struct lb_address6 *)0;
}

/* LB_ADDRESS6_* of the current packet's client. */
lb_cold uint32_t lb_client6_flags(struct lb_env *env)
{
	const struct lb_packet6 *p6 = env ? lb_packet6(env) : (const struct lb_packet6 *)0;
	const struct lb_config *config = p6 ? lb_env_config(env) : (const struct lb_config *)0;
	const struct lb_address6 *entry;
	uint32_t id;

	if (!p6 || !config)
		return 0;
	entry = lb_address6_find(env, config, p6->client, &id);
	return entry ? lb_read_once32(&entry->flags) : 0;
}

/* Does the current packet come from one of the nodes? source_be: in IPv4. */
lb_inline bool lb_client_is_node(struct lb_env *env, const struct lb_config *config, uint32_t source_be)
{
	return LB_ENV_IPV6(env) ? lb_client6_flags(env) & LB_ADDRESS6_NODE : lb_via_find(env, config, source_be, source_be);
}

/* The client's prefix in 32 bits, the same on every node. A collision makes two prefixes share a task or a limit. */
lb_cold uint32_t lb_client6_prefix(struct lb_env *env, uint32_t prefix)
{
	const struct lb_packet6 *p6 = env ? lb_packet6(env) : (const struct lb_packet6 *)0;
	const struct lb_config *config = p6 ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_addr6 masked;

	if (!p6 || !config)
		return 0;
	masked = lb_addr6_mask(p6->client, prefix);
	return (uint32_t)lb_flow_hash_words(config->key, lb_addr6_fold(config->key[0], masked), 0);
}

/* The client as a ring's affinity and source hash see it. prefix: for an IPv4 client, 1 to 32. */
lb_inline uint32_t lb_source_key(struct lb_env *env, uint32_t ring, uint32_t prefix, uint32_t saddr_be)
{
	const struct lb_settings6 *settings6;

	if (!LB_ENV_IPV6(env))
		return saddr_be & lb_prefix_mask_be(prefix);
	settings6 = lb_env_settings6(env, ring);
	return lb_client6_prefix(env, settings6 ? settings6->source_prefix : 128);
}

/* The same for its rate limit. */
lb_inline uint32_t lb_rate_key(struct lb_env *env, uint32_t ring, uint32_t prefix, uint32_t saddr_be)
{
	const struct lb_settings6 *settings6;

	if (!LB_ENV_IPV6(env))
		return saddr_be & lb_prefix_mask_be(prefix);
	settings6 = lb_env_settings6(env, ring);
	return lb_client6_prefix(env, settings6 ? settings6->rate_prefix : 64);
}

/*
 * A list of IPv6 access rows has a head as in IPv4 (struct lb_access), with a handle and its number of entries. Each row
 * takes three: the upper and the lower half of its first address, as numbers, and then | 0 | value |.
 */
lb_inline uint64_t lb_access6_half(const struct lb_access *entry)
{
	return (uint64_t)entry->value << 32 | entry->key;
}

/* Does the row at this entry begin at or below the client? */
lb_cold int lb_access6_covers(struct lb_env *env, uint32_t at)
{
	const struct lb_packet6 *p6 = env ? lb_packet6(env) : (const struct lb_packet6 *)0;
	const struct lb_access *upper, *lower;
	uint64_t client;

	if (!p6)
		return 0;
	upper = lb_env_access(env, at);
	lower = lb_env_access(env, at + 1);
	if (!upper || !lower)
		return 0;
	client = __builtin_bswap64(p6->client.half[0]);
	if (lb_access6_half(upper) != client)
		return lb_access6_half(upper) < client;
	return lb_access6_half(lower) <= __builtin_bswap64(p6->client.half[1]);
}

/* The value of the client's row among count entries. */
lb_inline uint32_t lb_access6_row(struct lb_env *env, uint32_t at, uint32_t count)
{
	const struct lb_access *last;

	count /= LB_ACCESS6_CELLS;
	for (int i = 0; i < LB_ACCESS_STEPS && count > 1; i++) {
		const uint32_t half = count / 2;

		at += (uint32_t)lb_access6_covers(env, at + half * LB_ACCESS6_CELLS) * half * LB_ACCESS6_CELLS;
		count -= half;
	}
	last = lb_env_access(env, at + LB_ACCESS6_CELLS - 1);
	return last ? last->value : LB_ACCESS_DROP;
}
#endif
