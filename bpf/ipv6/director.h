/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_DIRECTOR_H
#define FL_BPF_IPV6_DIRECTOR_H
/*
 * What XDP and tc share of lb_direct6. On a node with servers the attached programs call FL_IPV6_DIRECTOR for each IPv6
 * frame, and for the IPv4 frames that lb_direct hands over. IPv6 that is not the director's goes on to FL_IPV6_UPLINK.
 */
#include "bpf/director.h"
#include "bpf/ipv6/common.h"
#include "lbtables/director/lb_direct6_fast.h"

#if LB_ENV_SKB
#include "bpf/director_skb.h"
#include "bpf/ipv6/skb.h"
#define FL_DIRECT6_FRAME(ctx) fl_skb_pulled(ctx)
#define FL_DIRECT6_ENV(ctx)   {.segment = (ctx)->gso_size, .hairpin = (ctx)->cb[FL_CB_HAIRPIN], .ifindex = (ctx)->ifindex}
#else
#include "bpf/xdp_frame.h"
#define FL_DIRECT6_FRAME(ctx) fl_frame(ctx, (uint8_t *)(long)(ctx)->data, (uint8_t *)(long)(ctx)->data_end)
#define FL_DIRECT6_ENV(ctx)   {0}
#endif

/* These return enum lb_direct_action. */
lb_global int fl_direct6_find(LB_ENV_HOOK *ctx, uint32_t addressed)
{
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = FL_DIRECT6_FRAME(ctx);
	struct lb_env env = FL_DIRECT6_ENV(ctx);

	return lb_direct6_find(&env, ctx, &frame, addressed, &s->d);
}

lb_global int fl_direct6_resume(LB_ENV_HOOK *ctx, uint32_t picked)
{
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = FL_DIRECT6_FRAME(ctx);
	struct lb_env env = FL_DIRECT6_ENV(ctx);

	return lb_direct6_resume(&env, ctx, &frame, picked, &s->d);
}

lb_global int fl_direct6_opened(LB_ENV_HOOK *ctx, uint32_t ipv6, int action)
{
	const struct lb_frame frame = FL_DIRECT6_FRAME(ctx);
	struct lb_env env = FL_DIRECT6_ENV(ctx);

	return ipv6 ? lb_direct6_opened(&env, &frame, true, &FL_CPU(directed)->d, action)
		    : lb_direct6_opened(&env, &frame, false, &FL_CPU(directed)->d, action);
}

/* Takes the result of either lookup. picked: as for lb_direct6_open. */
static __always_inline int fl_direct6_open(LB_ENV_HOOK *ctx, int action, uint32_t picked)
{
	struct lb_env env = FL_DIRECT6_ENV(ctx);

	if (!lb_direct_is_undecided(action))
		return action;
	action = lb_direct6_open(&env, ctx, &FL_CPU(directed)->d, action, picked);
#if LB_ENV_SKB
	if (action == LB_DIRECT_EDIT) {
		action = fl_skb_edit(ctx);
		fl_skb_frame(ctx, &(struct lb_frame){0});
		lb_parse6(&env, ctx, LB_ETH_LEN, false);
	}
#endif
	return fl_direct6_opened(ctx, FL_CPU(directed6)->ipv6, action);
}

static __always_inline int fl_direct6_lookup(LB_ENV_HOOK *ctx, const struct lb_addr6 *from, uint32_t ports, uint8_t protocol,
					     uint32_t length)
{
	struct bpf_fib_lookup *fib = &FL_CPU(directed)->fib;

	*fib = (struct bpf_fib_lookup){.family = FL_AF_INET6,
				       .l4_protocol = protocol,
				       .sport = (uint16_t)ports,
				       .dport = (uint16_t)(ports >> 16),
				       .flowinfo = __builtin_bswap32((uint32_t)fl_frame_tos(ctx) << 20),
				       .tot_len = (uint16_t)length,
				       .ifindex = LB_LOOPBACK_IFINDEX};
	lb_addr6_store((uint8_t *)fib->ipv6_src, *from);
	lb_addr6_store((uint8_t *)fib->ipv6_dst, FL_CPU(directed6)->to);
	return (int)bpf_fib_lookup(ctx, fib, sizeof(*fib), 0);
}

/* The route of a reply, into fl_cpu.directed.fib. Returns as bpf_fib_lookup. */
lb_global int fl_direct6_fib(LB_ENV_HOOK *ctx)
{
	const struct lb_directed6 *d6 = FL_CPU(directed6);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);
	uint32_t length;

	if (!config)
		return -1;
	length = d6->longest + (uint32_t)d6->growth;
	length = length < UINT16_MAX ? length : UINT16_MAX;
	if (!(s->d.flow.conn.word & LB_CONN_CLIENT6))
		return (int)fl_direct_fib(ctx, config, s, length);
	return fl_direct6_lookup(ctx, &d6->from, s->d.flow.conn.to_ports, fl_flow_protocol(&s->d.flow.conn), length);
}

/* Counts the packet, and changes its bytes in place. at: where its IP header is. */
static __always_inline int fl_direct6_write(LB_ENV_HOOK *ctx, uint32_t at, bool ipv6, uint32_t hop)
{
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = FL_DIRECT6_FRAME(ctx);
	struct lb_env env = {0};
	struct lb_verdict v = {0};
	struct lb_ip p = {0};

	if (!lb_direct6_parse(&env, &frame, at, ipv6, &p))
		return 0;
	lb_direct6_forward(&env, &p, frame.end, &s->d, hop & 1, &v);
#if LB_ENV_SKB
	if (v.l4_check)
		v.l4_check = (uint16_t)(v.l4_check + at - LB_ETH_LEN);
	fl_skb_checksum6(ctx, &v);
#endif
	return 1;
}

lb_global int fl_direct6_write_ipv6(LB_ENV_HOOK *ctx, uint32_t at, uint32_t hop)
{
	return fl_direct6_write(ctx, (uint32_t)lb_bounded(at, LB_ETH_LEN), true, hop);
}

lb_global int fl_direct6_write_ipv4(LB_ENV_HOOK *ctx)
{
	return fl_direct6_write(ctx, LB_ETH_LEN, false, 1);
}

/* Both, for a packet that is forwarded, and then its front. 0: it is to be dropped. */
lb_global int fl_direct6_rewrite(LB_ENV_HOOK *ctx)
{
	const struct lb_directed6 *d6 = FL_CPU(directed6);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};

	return (d6->ipv6 ? fl_direct6_write_ipv6(ctx, LB_ETH_LEN, 1) : fl_direct6_write_ipv4(ctx)) &&
	       lb_direct6_front(&env, ctx, &s->d);
}
#endif
