/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_TASK_H
#define FL_BPF_TASK_H
/* tc on the host side of a task's veth: what the task sends. */
#include "bpf/calls.h"
#include "bpf/reorder.h"
#include "bpf/watch.h"
#include "bpf/wireguard.h"
#include "lbtables/mesh/lb_reply6.h"

SEC("tc")
int fl_task(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_env env = {.segment = skb->gso_size};
	union lb_backend *outer;
	struct lb_frame frame;
	struct lb_verdict *v = FL_CPU(verdict);

	if (!config)
		return TC_ACT_UNSPEC;
	fl_skb_frame(skb, &frame);
	if (fl_reorders && lb_is_fragment_at(&frame, 0)) {
		skb->cb[FL_CB_HAIRPIN] = 0;
		if (fl_reorder(skb, LB_SIDE_ORDER_TASK) != FL_IN_ORDER)
			return TC_ACT_STOLEN;
		frame = fl_skb_pulled(skb);
	}
	lb_reply(&env, &frame, skb->ifindex, v);
	lb_barrier();
	if (v->action == LB_PASS && (skb->protocol == LB_ETHERTYPE_IPV6_BE || lb_is_for_pseudo(&frame)) &&
	    fl_skb_call_ipv6(skb, FL_IPV6_TASK) == TC_ACT_SHOT)
		return TC_ACT_SHOT;
	if (v->reason == LB_REASON_NOT_OURS)
		return TC_ACT_UNSPEC;
	lb_env_count(&env, v->reason);
	if (config->is_watched)
		fl_watch(skb, v, LB_HOOK_TASK);
	switch (v->action) {
	case LB_TURN:
		return (int)bpf_redirect(skb->ifindex, 0);
	case LB_REPLY:
		fl_skb_checksum(skb, v);
		return fl_skb_to_client(skb, config, v->daddr_be);
	case LB_REPLY_TUNNEL:
		outer = FL_CPU(outer);
		fl_skb_checksum(skb, v);
		lb_make_return(outer, config, v, skb->len);
		return fl_skb_tunnel(skb, config, outer, false);
	case LB_ICMP:
		return fl_skb_icmp(skb, v, 0);
	case LB_DROP:
		return TC_ACT_SHOT;
	default:
		return TC_ACT_UNSPEC;
	}
}
#endif
