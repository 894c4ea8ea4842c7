/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_BUDGET_H
#define FL_LBTABLES_MESH_LB_BUDGET_H
/*
 * The budget for walks. One stray packet can cost a lookup in every task of every node, so each CPU
 * limits the lookups that it makes for walks:
 *
 *   in all                       500,000 a second
 *   for one /24 of sources       half of that
 *   for one source address       a quarter
 *
 * IPv6 sources count by /48 and by /64. A flood from one address or one /24 therefore leaves budget for the other
 * clients. Each account is a token bucket one second deep, kept as the time until which it is charged (ITU-T
 * I.371's GCRA). Sources are hashed to accounts anew every 8.6 s, so that no client shares a flood's account for long.
 */
#include "lbtables/frontend/lb_client6.h"
#include "lbtables/packet/lb_hash.h"

enum {
	LB_BUDGET_LOOKUP_NS = 2000,
	LB_BUDGET_DEPTH_NS = 1000 * 1000 * 1000,
	LB_BUDGET_EPOCH_BITS = 33,
};

lb_inline bool lb_account_charge(uint64_t *until_ns, uint64_t now_ns, uint64_t cost_ns)
{
	const uint64_t from_ns = *until_ns > now_ns ? *until_ns : now_ns;

	if (cost_ns)
		*until_ns = from_ns + cost_ns;
	return from_ns - now_ns < LB_BUDGET_DEPTH_NS;
}

/* Charges a source for lookups, of which there may be none. Returns whether it had any budget left. */
lb_cold int lb_budget_charge(struct lb_env *env, uint32_t source_be, uint32_t lookups)
{
	const uint64_t cost_ns = (uint64_t)lookups * LB_BUDGET_LOOKUP_NS;
	const struct lb_config *config;
	struct lb_budget *budget;
	uint32_t address, prefix;
	uint64_t now_ns, epoch;

	if (!env)
		return 0;
	config = lb_env_config(env);
	budget = lb_env_budget(env);
	if (!config || !budget)
		return 0;
	now_ns = lb_env_now_ns(env);
	epoch = now_ns >> LB_BUDGET_EPOCH_BITS << 32;
	address = lb_table_hash(config->table_key, epoch | (LB_ENV_IPV6(env) ? lb_client6_prefix(env, 64) : source_be));
	prefix = lb_table_hash(config->table_key,
			       epoch | (LB_ENV_IPV6(env) ? lb_client6_prefix(env, 48) : source_be & LB_BE32(0xffffff00U)));
	return (int)lb_account_charge(&budget->total, now_ns, cost_ns) &
	       (int)lb_account_charge(&budget->prefix[prefix % LB_BUDGET_BUCKETS], now_ns, 2 * cost_ns) &
	       (int)lb_account_charge(&budget->address[address % LB_BUDGET_BUCKETS], now_ns, 4 * cost_ns);
}
#endif
