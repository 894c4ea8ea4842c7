/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_VIP_H
#define FL_BPF_IPV6_VIP_H
/* As bpf/vip.h, for the IPv6 address of a virtual IP. Only its last 32 bits change (lb_prefix6.h). */
#include "lbtables/overlay/lb_prefix6.h"

static __always_inline bool fl_is_vip6(struct bpf_sock_addr *ctx, uint64_t namespace, uint32_t addr_be)
{
	struct lb_env env = {0};
	struct lb_endpoint_key key;
	const struct lb_endpoint *prefix = lb_vip_find(&env, namespace, addr_be, &key) ? lb_prefix6_find(&env, key.vni_be) : 0;

	return prefix && ctx->user_ip6[0] == prefix->prefix_high_be[0] && ctx->user_ip6[1] == prefix->prefix_high_be[1] &&
	       ctx->user_ip6[2] == prefix->prefix_low_be;
}

/* Returns what the hook does. */
lb_global int fl_connect_vip6(struct bpf_sock_addr *ctx)
{
	struct lb_dial dial = {.addr_be = ctx->user_ip6[3], .port_be = (uint16_t)ctx->user_port};
	struct bpf_sock *sk = ctx->sk;
	struct lb_peer peer = {0};
	enum lb_dialled verdict;
	uint64_t namespace;

	if (!sk || !fl_is_tcp(ctx) || !lb_is_near(&(struct lb_env){0}, dial.addr_be))
		return 1;
	namespace = bpf_get_netns_cookie(ctx);
	dial.socket = bpf_get_socket_cookie(ctx);
	if (!fl_is_vip6(ctx, namespace, dial.addr_be) || !fl_dial_vip(sk, namespace, &dial, &peer, &verdict))
		return 1;
	if (peer.addr_be)
		ctx->user_ip6[3] = peer.addr_be;
	return fl_dialled(verdict, LB_REASON_VIP_LED, LB_REASON_VIP_REFUSED);
}
#endif
