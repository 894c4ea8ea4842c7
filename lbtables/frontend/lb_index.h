/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_INDEX_H
#define FL_LBTABLES_FRONTEND_LB_INDEX_H
/* Look-up in the exact-match index. Entries are never hashed away: key and kind are compared. */
#include "lbtables/lb_env.h"
#include "lbtables/packet/lb_hash.h"

lb_inline uint32_t lb_index_bucket_of(const struct lb_config *config, uint64_t key)
{
	return lb_table_hash(config->table_key, key) & config->index_mask;
}

/* The value, 0 where there is none (no table has a valid entry 0). The writer stores the kind last, so the value is read
 * after it. The key needs no order: an empty way has had none for a grace period. */
lb_inline uint32_t lb_index_find(struct lb_env *env, const struct lb_config *config, uint64_t key,
				 enum lb_index_kind kind)
{
	const struct lb_index_bucket *bucket = lb_env_index(env, lb_index_bucket_of(config, key));

	if (!bucket)
		return 0;
#pragma GCC unroll 8
	for (int i = 0; i < LB_WAYS; i++) {
		const struct lb_index_entry *way = &bucket->way[i];

		if (lb_read_once(&way->key) == key && lb_acquire(way, kind) == (uint32_t)kind)
			return lb_read_once32(&way->value);
	}
	return 0;
}

/* The same, outside the fast paths. */
lb_global_in_xdp6 uint32_t lb_index_search(struct lb_env *env, uint64_t key, enum lb_index_kind kind)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;

	return config ? lb_index_find(env, config, key, kind) : 0;
}

lb_inline uint64_t lb_via_key(uint32_t addr_be, uint32_t vtep_be)
{
	return (uint64_t)vtep_be << 32 | addr_be;
}

/* The id of a way in; 0: it is none. Each address that a node sends from is one by itself. */
lb_inline uint32_t lb_via_find(struct lb_env *env, const struct lb_config *config, uint32_t addr_be,
			       uint32_t vtep_be)
{
	return lb_index_find(env, config, lb_via_key(addr_be, vtep_be), LB_INDEX_VIA);
}
#endif
