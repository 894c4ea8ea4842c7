/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_ROUTE_H
#define FL_BPF_ROUTE_H
/* The kernel's route lookup: what its rules and multipath hashes may read of a packet, and the way out by its result. */
#include "bpf/env.h"
#include "lbtables/packet/lb_packet6.h"

/* The TOS or traffic class of a frame without a tunnel. */
static __always_inline uint8_t fl_frame_tos(const LB_ENV_HOOK *ctx)
{
	const uint8_t *ip = (const uint8_t *)(long)ctx->data + LB_AT_IP;

	if (ip + LB_IP_MIN > (const uint8_t *)(long)ctx->data_end)
		return 0;
	return ip[0] >> 4 == 6 ? lb_traffic_class(ip) : ip[LB_IP_TOS];
}

/* Adds the fields of an IPv4 packet that leaves as it is. */
static __always_inline void fl_fib_describe(struct bpf_fib_lookup *fib, const uint8_t *ip, const uint8_t *end)
{
	if (ip + LB_IP_MIN + 4 > end)
		return;
	fib->tos = ip[LB_IP_TOS];
	fib->l4_protocol = ip[LB_IP_PROTO];
	if (ip[0] != LB_IP_PLAIN || lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE))
		return;
	fib->sport = lb_load16(ip + LB_IP_MIN + LB_L4_SPORT);
	fib->dport = lb_load16(ip + LB_IP_MIN + LB_L4_DPORT);
}

/* At tc. An IPv4 route may have an IPv6 next hop (RFC 8950). */
static __always_inline int fl_redirect_by(const struct bpf_fib_lookup *fib)
{
	struct bpf_redir_neigh next = {.nh_family = fib->family};

	for (int i = 0; i < 4; i++)
		next.ipv6_nh[i] = fib->ipv6_dst[i];
	return (int)bpf_redirect_neigh(fib->ifindex, &next, sizeof(next), 0);
}
#endif
