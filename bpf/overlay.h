/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OVERLAY_H
#define FL_BPF_OVERLAY_H
/* tc between tasks on overlay networks: what one sends, and what comes for one out of the tunnel.
 */
#include "bpf/calls.h"
#include "bpf/overlay_send.h"
#include "bpf/watch.h"
#include "bpf/vip_packet.h"

/* On the host side of a task's link to an overlay network. */
SEC("tc")
int fl_overlay(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_env env = {.segment = skb->gso_size};
	union lb_backend *outer = FL_CPU(outer);
	struct lb_frame frame;
	struct lb_verdict *v = FL_CPU(verdict);

	if (!config)
		return TC_ACT_UNSPEC;
	fl_skb_frame(skb, &frame);
	lb_overlay_task(&env, &frame, skb->ifindex, outer, v);
	lb_barrier();
	if (v->reason == LB_REASON_NOT_OURS)
		return skb->protocol == LB_ETHERTYPE_IPV6_BE ? fl_skb_call_ipv6(skb, FL_IPV6_OVERLAY) : TC_ACT_UNSPEC;
	if (v->action == LB_MISS) {
		if (!fl_vip_send(skb, &env, v))
			return TC_ACT_SHOT;
	} else {
		lb_env_count(&env, v->reason);
	}
	if (config->is_watched)
		fl_watch(skb, v, LB_HOOK_TASK);
	switch (v->action) {
	case LB_DELIVER_TRANSLATED:
		return fl_vip_receive(skb, v->ifindex);
	case LB_DELIVER:
		return fl_skb_to_task(skb, v->ifindex);
	case LB_TUNNEL:
		return fl_overlay_send(skb, config, outer, v->daddr_be);
	case LB_RESET:
		if (bpf_skb_change_tail(skb, LB_RESET_FRAME, 0))
			return TC_ACT_SHOT;
		return (int)bpf_redirect(skb->ifindex, 0);
	case LB_TURN:
		return (int)bpf_redirect(skb->ifindex, 0);
	case LB_ICMP:
		return fl_skb_icmp(skb, v, 0);
	case LB_DROP:
		return TC_ACT_SHOT;
	default: /* on to fl_task, which is behind this where the task publishes ports */
		return config->flags & LB_CONFIG_ENCRYPTS ? fl_wireguard_contain(skb) : TC_ACT_UNSPEC;
	}
}

/* The stage for a frame from the tunnel that is not the ingress network's. */
SEC("tc")
int fl_overlay_in(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_env env = {0};
	struct lb_frame frame;
	struct lb_verdict v;

	if (!config)
		return TC_ACT_UNSPEC;
	fl_skb_frame(skb, &frame);
	lb_overlay_uplink(&env, &frame, &v);
	if (v.reason == LB_REASON_TUNNEL_NOT_OURS)
		return TC_ACT_UNSPEC;
	lb_env_count(&env, v.reason);
	if (config->is_watched)
		fl_watch(skb, &v, LB_HOOK_UPLINK);
	if (v.action != LB_DELIVER && v.action != LB_DELIVER_TRANSLATED)
		return v.action == LB_DROP ? TC_ACT_SHOT : TC_ACT_UNSPEC;
	/* What is taken away lies behind the outer Ethernet header. */
	if (frame.data + LB_OUTER_LEN + LB_ETH_LEN > frame.end)
		return TC_ACT_SHOT;
	lb_copy_mac(frame.data, frame.data + LB_OUTER_LEN);
	lb_copy_mac(frame.data + 6, frame.data + LB_OUTER_LEN + 6);
	if (bpf_skb_adjust_room(skb, -LB_OUTER_LEN, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO))
		return TC_ACT_SHOT;
	return v.action == LB_DELIVER ? fl_skb_to_task(skb, v.ifindex) : fl_vip_receive(skb, v.ifindex);
}
#endif
