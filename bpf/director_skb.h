/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_SKB_H
#define FL_BPF_DIRECTOR_SKB_H
/* How tc carries out the director's verdicts, in either family. The kernel resolves next hops. */
#include "bpf/cutter.h"
#include "bpf/director.h"
#include "bpf/wireguard.h"

enum { FL_CB_PICKED = 1 }; /* in skb->cb, for FL_IPV6_DIRECTOR: lb_direct_picked */

static __always_inline int fl_direct_redirect(struct __sk_buff *skb, uint32_t ifindex, uint32_t hop_be)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct bpf_redir_neigh next = {.nh_family = 2 /* AF_INET */, .ipv4_nh = hop_be};

	if (!config)
		return TC_ACT_SHOT;
	if ((config->flags & LB_CONFIG_IPSEC) && (!fl_ipsec_parse(skb, LB_OUTBOUND) || fl_ipsec_covers()))
		return fl_ipsec_drop();
	return (int)bpf_redirect_neigh(ifindex, &next, sizeof(next), 0);
}

/* After lb_direct_write, for a reply whose route fl_direct_fib has found. */
__noinline int fl_skb_to_server_client(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);

	if (!config)
		return TC_ACT_SHOT;
	return fl_direct_is_for_node(config, s) ? fl_skb_to_loopback(skb)
						: fl_direct_redirect(skb, s->fib.ifindex, s->fib.ipv4_dst);
}

static __always_inline int fl_skb_to_node(struct __sk_buff *skb)
{
	if (skb->cb[FL_CB_HAIRPIN])
		return fl_skb_to_loopback(skb);
	return skb->pkt_type != FL_PACKET_HOST && bpf_skb_change_type(skb, FL_PACKET_HOST) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}

/* Carries out LB_DIRECT_EDIT, and returns the next action. */
__noinline int fl_skb_edit(struct __sk_buff *skb)
{
	struct lb_directed *d = &FL_CPU(directed)->d;
	const struct lb_segment *s = &d->segment;
	uint64_t length;

	if (skb->len != LB_ETH_LEN + (uint32_t)s->total && bpf_skb_change_tail(skb, LB_ETH_LEN + (uint32_t)s->total, 0))
		return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
	length = lb_syn_within(s->length, LB_TCP_MIN, sizeof(s->tcp));
	if (!length || bpf_skb_store_bytes(skb, LB_ETH_LEN + (uint32_t)s->at, s->tcp, (uint32_t)length, BPF_F_RECOMPUTE_CSUM) ||
	    bpf_skb_store_bytes(skb, LB_ETH_LEN, s->ip, LB_IP_MIN, BPF_F_RECOMPUTE_CSUM))
		return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
	fl_skb_checksum(skb, &(struct lb_verdict){.l4_check = (uint16_t)(s->at + LB_TCP_CHECK),
						  .addr_diff = s->pseudo_sum,
						  .port_diff = s->tcp_sum});
	return lb_direct_onward(d);
}

/* LB_DIRECT_ICMP or LB_DIRECT_RESET. By route, because the frame may have come through the cutter. */
__noinline int fl_skb_direct_answer(struct __sk_buff *skb, uint32_t action)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_verdict v;
	struct lb_ip p;

	if (!config || lb_parse_ip(&p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) != LB_PARSED_OK ||
	    lb_parse_l4(&p, frame.end) != LB_PARSED_OK)
		return TC_ACT_SHOT;
	if (action == LB_DIRECT_ICMP) {
		lb_direct_answer(&p, &s->d, &v);
		lb_env_count(&(struct lb_env){0}, v.reason);
		if (v.action != LB_ICMP || fl_skb_icmp(skb, &v, 1) != TC_ACT_REDIRECT)
			return TC_ACT_SHOT;
	} else {
		lb_env_count(&(struct lb_env){0}, s->d.reason);
		if (!lb_direct_may_reset(&frame, &p))
			return TC_ACT_SHOT;
		lb_write_reset(frame.data, &p);
		if (bpf_skb_change_tail(skb, LB_RESET_FRAME, 0))
			return TC_ACT_SHOT;
	}
	return fl_skb_to_client(skb, config, p.saddr_be);
}

/* The daemon takes a held frame from the cutter, and sends it again (dataplane/kernel/load/held.h). */
static __always_inline int fl_drop_or_hold(struct __sk_buff *skb, uint32_t reason)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);
	const bool holds = reason == LB_REASON_FLOW_HELD && cutter && cutter->out && !skb->cb[FL_CB_HAIRPIN];

	lb_env_count(&(struct lb_env){0}, reason == LB_REASON_FLOW_HELD && !holds ? LB_REASON_DROP_FLOW_RACE : reason);
	if (!holds)
		return TC_ACT_SHOT;
	skb->mark = FL_HELD_MARK;
	return (int)bpf_redirect(cutter->out, 0);
}

/* An IPv4 frame that is not forwarded. */
static __always_inline int fl_skb_direct_refuse(struct __sk_buff *skb, int action)
{
	const struct fl_directed *s = FL_CPU(directed);

	if (action == LB_DIRECT_ICMP || action == LB_DIRECT_RESET)
		return fl_skb_direct_answer(skb, (uint32_t)action);
	if (action != LB_DIRECT_CUT)
		return fl_drop_or_hold(skb, s->d.reason);
	if (!fl_is_cutter(skb->ifindex))
		lb_env_count(&(struct lb_env){0}, s->d.reason);
	return fl_cut(skb, s->d.icmp_mtu);
}
#endif
