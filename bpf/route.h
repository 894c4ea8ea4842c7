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

/* The protocol of such a frame, if it has no extension headers. */
static __always_inline uint8_t fl_frame_protocol(const LB_ENV_HOOK *ctx)
{
	const uint8_t *ip = (const uint8_t *)(long)ctx->data + LB_AT_IP;

	if (ip + LB_IP_MIN > (const uint8_t *)(long)ctx->data_end)
		return 0;
	return ip[0] >> 4 == 6 ? ip[LB_IP6_NEXT] : ip[LB_IP_PROTO];
}

static __always_inline long fl_lookup_route(LB_ENV_HOOK *ctx, const struct lb_config *config, struct bpf_fib_lookup *fib,
					    uint64_t addrs, uint32_t ports, uint8_t protocol, uint32_t length)
{
	*fib = (struct bpf_fib_lookup){
	    .family = 2, /* AF_INET */
	    .l4_protocol = protocol,
	    .sport = (uint16_t)ports,
	    .dport = (uint16_t)(ports >> 16),
	    .tos = fl_frame_tos(ctx),
	    .tot_len = (uint16_t)length,
	    .ipv4_src = (uint32_t)addrs,
	    .ipv4_dst = (uint32_t)(addrs >> 32),
	    .ifindex = config->uplink_ifindex,
	};
	return bpf_fib_lookup(ctx, fib, sizeof(*fib), 0);
}

/* The helper wants an interface that forwards, and for IPv6 the driver turns that on for the loopback interface alone. */
static __always_inline long fl_lookup_flow_route6(LB_ENV_HOOK *ctx, struct bpf_fib_lookup *fib, const struct lb_addr6 *from,
						  const struct lb_addr6 *to, uint32_t ports, uint8_t protocol, uint32_t length)
{
	*fib = (struct bpf_fib_lookup){
	    .family = 10, /* AF_INET6 */
	    .l4_protocol = protocol,
	    .sport = (uint16_t)ports,
	    .dport = (uint16_t)(ports >> 16),
	    .flowinfo = __builtin_bswap32((uint32_t)fl_frame_tos(ctx) << 20),
	    .tot_len = (uint16_t)length,
	    .ifindex = LB_LOOPBACK_IFINDEX,
	};
	lb_addr6_store((uint8_t *)fib->ipv6_src, *from);
	lb_addr6_store((uint8_t *)fib->ipv6_dst, *to);
	return bpf_fib_lookup(ctx, fib, sizeof(*fib), 0);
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
