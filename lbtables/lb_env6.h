/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_LB_ENV6_H
#define FL_LBTABLES_LB_ENV6_H
/*
 * What a target with LB_ENV_HAS_IPV6 supplies besides lb_env.h. While LB_ENV_IPV6(env) holds, lb_env_port and lb_env_flows
 * lead to the IPv6 tables, and the socket lookups use lb_packet6.tuple unless lb_packet6.translated is set.
 */
#include "lbtables/lb_types6.h"
#include "lbtables/packet/lb_packet.h"

struct lb_env;

#if LB_ENV_HAS_IPV6
#define LB_ENV_IPV6(env)           lb_env_is_ipv6(env)
#define LB_ENV6(declaration, none) lb_inline declaration;
#else
#define LB_ENV_IPV6(env) false
#define LB_ENV6(declaration, none) \
	lb_inline declaration      \
	{                          \
		return none;       \
	}
#endif

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters) */
LB_ENV6(bool lb_env_is_ipv6(struct lb_env *env), false) /* the current client is an IPv6 one */
LB_ENV6(struct lb_packet6 *lb_env_packet6(struct lb_env *env), (struct lb_packet6 *)0)
LB_ENV6(struct lb_config6 *lb_env_config6(struct lb_env *env), (struct lb_config6 *)0)
LB_ENV6(const struct lb_address6 *lb_env_address6(struct lb_env *env, uint32_t id), (const struct lb_address6 *)0)
LB_ENV6(const struct lb_addr6 *lb_env_task6(struct lb_env *env, uint32_t task), (const struct lb_addr6 *)0)
LB_ENV6(const struct lb_settings6 *lb_env_settings6(struct lb_env *env, uint32_t ring), (const struct lb_settings6 *)0)
LB_ENV6(const struct lb_spilled6 *lb_env_spill6_get(struct lb_env *env, const struct lb_spill_key *key),
	(const struct lb_spilled6 *)0)
LB_ENV6(int lb_env_spill6_put(struct lb_env *env, const struct lb_spill_key *key, const struct lb_spilled6 *flow), -1)
LB_ENV6(int lb_env_spill6_remove(struct lb_env *env, const struct lb_spill_key *key), -1)
LB_ENV6(struct lb_frame lb_env_frame(struct lb_env *env, LB_ENV_HOOK *hook), (struct lb_frame){0})
/* NOLINTEND(misc-unused-parameters) */
#pragma GCC diagnostic pop
#undef LB_ENV6

/* The current packet if it is an IPv6 client's, else NULL. */
lb_inline struct lb_packet6 *lb_packet6(struct lb_env *env)
{
	return LB_ENV_IPV6(env) ? lb_env_packet6(env) : (struct lb_packet6 *)0;
}
#endif
