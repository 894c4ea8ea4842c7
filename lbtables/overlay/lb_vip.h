/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_VIP_H
#define FL_LBTABLES_OVERLAY_LB_VIP_H
/*
 * The choice of a virtual IP's task. A TCP socket gets it at connect(), and no packet is touched afterwards; all else
 * is translated by packet (lb_vip_packet.h). Which network a socket means its task's namespace says, because two may
 * have the same addresses. That namespace is also the client for sh and affinity: the socket has no source address yet.
 */
#include "lbtables/frontend/lb_affinity.h"
#include "lbtables/overlay/lb_overlay_types.h"

enum { LB_VIP_TRIES = 4 };

/* A target supplies these besides lb_env.h's. NULL: there is none. */
lb_inline uint64_t lb_env_near(struct lb_env *env, uint32_t word);
lb_inline const uint32_t *lb_env_subnet(struct lb_env *env, const struct lb_subnet_key *key);
lb_inline const uint32_t *lb_env_member(struct lb_env *env, const struct lb_member_key *key);
lb_inline struct lb_endpoint *lb_env_endpoint(struct lb_env *env, const struct lb_endpoint_key *key);

/* False of nearly all addresses that are no overlay network's, and that costs next to nothing. */
lb_inline bool lb_is_near(struct lb_env *env, uint32_t addr_be)
{
	return lb_env_near(env, lb_near_word(addr_be)) & lb_near_bit(addr_be);
}

/* The virtual IP that a program means by an address, and its key; NULL: it means none. */
lb_inline struct lb_endpoint *lb_vip_find(struct lb_env *env, uint64_t namespace, uint32_t addr_be,
					  struct lb_endpoint_key *key)
{
	const struct lb_subnet_key subnet = {
	    .bits = LB_SUBNET_BITS + 32,
	    .namespace = {(uint32_t) namespace, (uint32_t)(namespace >> 32)},
	    .addr_be = addr_be,
	};
	const uint32_t *vni_be = lb_env_subnet(env, &subnet);
	struct lb_endpoint *found;

	if (!vni_be)
		return (struct lb_endpoint *)0;
	key->vni_be = *vni_be;
	key->addr_be = addr_be;
	found = lb_env_endpoint(env, key);
	return found && found->kind == LB_ENDPOINT_VIP ? found : (struct lb_endpoint *)0;
}

/* Can a task be reached there? */
lb_inline bool lb_vip_has_task(struct lb_env *env, uint32_t vni_be, uint32_t addr_be)
{
	const struct lb_endpoint_key key = {vni_be, addr_be};
	const struct lb_endpoint *found = lb_env_endpoint(env, &key);

	return found && (found->kind == LB_ENDPOINT_HERE || found->kind == LB_ENDPOINT_ELSEWHERE);
}

/* The calling task's key in the affinity table. */
lb_inline uint64_t lb_vip_client(struct lb_env *env, uint64_t namespace, const struct lb_endpoint_key *key)
{
	const struct lb_config *config = lb_env_config(env);

	/* Other nodes have namespaces with the same cookies. */
	return config ? lb_flow_hash_words(config->key, namespace ^ (uint64_t)config->vtep_be << 32,
					   (uint64_t)key->vni_be << 32 | key->addr_be)
		      : 0;
}

/* The task that the caller is bound to, if that still takes connections; else 0. */
lb_inline uint32_t lb_vip_bound(struct lb_env *env, uint64_t client, const struct lb_endpoint_key *key,
				uint32_t affinity_s)
{
	const struct lb_member_key member = {*key, (uint32_t)lb_binding_find(env, client, affinity_s)};

	return member.index_be && lb_env_member(env, &member) && lb_vip_has_task(env, key->vni_be, member.index_be)
		   ? member.index_be
		   : 0;
}

/* The task for a connection from that namespace; 0: there is none. Members and endpoints change one after the
 * other, so a member may be gone. */
lb_inline uint32_t lb_vip_pick(struct lb_env *env, uint64_t namespace, const struct lb_endpoint_key *key,
			       struct lb_endpoint *vip)
{
	const uint32_t members = vip->members;
	const uint64_t client = vip->affinity_s || vip->by_source ? lb_vip_client(env, namespace, key) : 0;
	const uint32_t bound_be = vip->affinity_s ? lb_vip_bound(env, client, key, vip->affinity_s) : 0;

	if (bound_be || !members)
		return bound_be;
#pragma GCC unroll 4
	for (uint32_t i = 0; i < LB_VIP_TRIES; i++) {
		const uint32_t turn = vip->by_source ? lb_ring_slot(client, members) + i
						     : __sync_fetch_and_add(&vip->turn, 1);
		const struct lb_member_key member = {*key, __builtin_bswap32(turn % members)};
		const uint32_t *addr_be = lb_env_member(env, &member);

		if (addr_be && lb_vip_has_task(env, key->vni_be, *addr_be))
			return *addr_be;
	}
	return 0;
}

/* Makes or renews the caller's binding to the task that lb_vip_pick gave it. */
lb_inline void lb_vip_bind(struct lb_env *env, uint64_t namespace, const struct lb_endpoint_key *key,
			   const struct lb_endpoint *vip, uint32_t addr_be)
{
	if (vip->affinity_s)
		lb_binding_store(env, lb_vip_client(env, namespace, key), addr_be);
}
#endif
