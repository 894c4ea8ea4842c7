/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_VIP_H
#define FL_BPF_VIP_H
/* Sockets of tasks that ask for a service's virtual IP (lb_vip.h). The port stays as it is. */
#include "bpf/overlay_maps.h"
/* order matters */
#include "lbtables/lb_vip.h"

lb_inline uint64_t lb_env_near(struct lb_env *env, uint32_t word)
{
	const uint64_t *bits = FL_LOOKUP(fl_near, word);

	(void)env;
	return bits ? *bits : 0;
}
lb_inline const uint32_t *lb_env_subnet(struct lb_env *env, const struct lb_subnet_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_subnets, key);
}
lb_inline const uint32_t *lb_env_member(struct lb_env *env, const struct lb_member_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_members, key);
}
lb_inline struct lb_endpoint *lb_env_vip(struct lb_env *env, const struct lb_endpoint_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_endpoints, key);
}

/* Whom a UDP socket that has no peer of its own is with already: it stays there as long as the task
 * is reached. */
static __always_inline struct fl_peer *fl_peer_behind(struct bpf_sock *sk,
						      const struct lb_dial *dial)
{
	struct fl_peers *peers = bpf_sk_storage_get(&fl_sockets, sk, 0, 0);

	if (!peers)
		return 0;
#pragma GCC unroll 8
	for (int i = 0; i < FL_PEERS; i++)
		if (peers->peer[i].asked_be == dial->addr_be &&
		    peers->peer[i].asked_port_be == dial->port_be)
			return &peers->peer[i];
	return 0;
}

/* As fl_dial, for an address that lb_is_near. LB_DIAL_LEAVE: it is no virtual IP. */
static __always_inline enum lb_dialled fl_dial_vip(struct bpf_sock *sk, uint64_t namespace,
						   const struct lb_dial *dial, struct lb_peer *to)
{
	struct lb_env env = {0};
	struct lb_endpoint_key key;
	struct lb_endpoint *vip = lb_vip_find(&env, namespace, dial->addr_be, &key);
	struct fl_peer *known;

	if (!vip)
		return LB_DIAL_LEAVE;
	to->port_be = dial->port_be;
	known = dial->udp ? fl_peer_behind(sk, dial) : 0;
	if (known && lb_vip_has_task(&env, key.vni_be, known->addr_be)) {
		to->addr_be = known->addr_be;
		return LB_DIAL_CONNECT;
	}
	to->addr_be = lb_vip_pick(&env, namespace, &key, vip);
	if (!to->addr_be)
		return LB_DIAL_REFUSE;
	lb_vip_bind(&env, namespace, &key, vip, to->addr_be);
	if (known)
		known->addr_be = to->addr_be;
	else
		fl_remember(sk, dial, to, false);
	return LB_DIAL_CONNECT;
}
#endif
