/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_TASK_H
#define FL_BPF_IPV6_TASK_H
/* As bpf/task.h: a task's replies to IPv6 clients, which it sends by IPv6 or to a pseudo address. */
#include "bpf/ipv6/skb.h"
#include "lbtables/mesh/lb_reply6.h"

lb_global int fl_reply6_native(struct __sk_buff *skb)
{
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_skb_pulled(skb);

	lb_reply6(&(struct lb_env){.segment = skb->gso_size}, &frame, skb->ifindex, v);
	return 0;
}

lb_global int fl_reply6_translated(struct __sk_buff *skb)
{
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_skb_pulled(skb);

	lb_reply(&(struct lb_env){.segment = skb->gso_size}, &frame, skb->ifindex, v);
	return 0;
}

/* Makes a rewritten IPv4 reply an IPv6 one. */
static __always_inline bool fl_reply_to_ipv6(struct __sk_buff *skb)
{
	struct lb_env env = {0};

	return lb_to_ipv6(&env, skb) && fl_skb_put_front(skb);
}

static __always_inline int fl_reply_to_cutter(struct __sk_buff *skb)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);

	if (!cutter || !cutter->out)
		return TC_ACT_SHOT;
	skb->mark = FL_CUT | FL_CUT_REPLY;
	return (int)bpf_redirect(cutter->out, 0);
}

lb_global int fl_reply6_send(struct __sk_buff *skb)
{
	const struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	union lb_backend *outer = FL_CPU(outer);
	bool sends;

	if (!config || v->reason == LB_REASON_NOT_OURS)
		return TC_ACT_UNSPEC;
	sends = v->action == LB_REPLY || v->action == LB_REPLY_TUNNEL;
	if (sends) {
		fl_skb_checksum(skb, v);
		if (skb->protocol != LB_ETHERTYPE_IPV6_BE && !fl_reply_to_ipv6(skb))
			return TC_ACT_SHOT;
	}
	if (skb->protocol == LB_ETHERTYPE_IPV6_BE)
		fl_count6(skb, config, v, LB_HOOK_TASK);
	else
		lb_env_count(&(struct lb_env){0}, v->reason);
	switch (v->action) {
	case LB_REPLY:
		return fl_skb_to_client6(skb);
	case LB_REPLY_TUNNEL:
		lb_make_return(outer, config, v, skb->len);
		return fl_skb_tunnel6(skb, config, outer, false);
	case LB_ICMP:
		if (skb->protocol != LB_ETHERTYPE_IPV6_BE)
			return fl_skb_icmp(skb, v, 0);
		return fl_skb_icmp6(skb, lb_icmp6_kind(v->icmp_type, v->icmp_code), v->icmp_mtu, false);
	case LB_DROP:
		return TC_ACT_SHOT;
	default:
		return v->reason == LB_REASON_ENTRY_CUT ? fl_reply_to_cutter(skb) : TC_ACT_UNSPEC;
	}
}

SEC("tc")
int fl_task6(struct __sk_buff *skb)
{
	struct lb_frame frame;

	fl_skb_frame(skb, &frame);
	if (skb->protocol != LB_ETHERTYPE_IPV6_BE)
		fl_reply6_translated(skb);
	else if (lb_parse6(&(struct lb_env){0}, skb, LB_ETH_LEN, true))
		fl_reply6_native(skb);
	else
		return TC_ACT_UNSPEC;
	return fl_reply6_send(skb);
}
#endif
