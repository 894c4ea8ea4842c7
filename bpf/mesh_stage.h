/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_MESH_STAGE_H
#define FL_BPF_MESH_STAGE_H
/* The mesh at tc: entry node and backend node. */
#include "bpf/cookie_skb.h"
#include "bpf/cutter.h"
#include "bpf/hairpin.h"
#include "bpf/new_address.h"
#include "bpf/reset.h"
#include "bpf/watch.h"
#include "lbtables/mesh/lb_uplink.h"

/* To another node, with a new outer header or over the one that is there. */
static __always_inline int fl_skb_forward(struct __sk_buff *skb, const struct lb_config *config, const struct lb_verdict *stored,
					  union lb_backend *outer)
{
	const struct lb_verdict v = fl_with_template(stored);
	const bool again = v.action == LB_REENCAP;

	if (!v.template)
		return TC_ACT_SHOT;
	lb_write_outer((uint8_t *)outer, &v, again ? skb->len - LB_OUTER_LEN : skb->len);
	return fl_skb_tunnel(skb, config, outer, again);
}

/* A SYN cookie takes the way of the task's replies. */
static __always_inline int fl_skb_cookie(struct __sk_buff *skb, const struct lb_config *config, const struct lb_verdict *v,
					 union lb_backend *outer)
{
	if (!fl_skb_cookie_write(skb, v->strip))
		return TC_ACT_SHOT;
	fl_skb_checksum(skb, v);
	if (!v->vtep_be) {
		if (v->strip && !fl_skb_strip(skb))
			return TC_ACT_SHOT;
		return fl_skb_to_client(skb, config, v->daddr_be);
	}
	lb_make_return(outer, config, v, skb->len - LB_OUTER_LEN);
	return fl_skb_tunnel(skb, config, outer, true);
}

/* No actions of tc. The first: VXLAN for this node, but not the ingress network's. */
enum { FL_ACT_OVERLAY = 64, FL_ACT_MISS, FL_ACT_FOREIGN, FL_ACT_RETURNED, FL_ACT_RESET };

/* Carries out a verdict that either part of the decision may give. skb->cb[0], which costs no stack: the
 * link has no Ethernet. may_return: a constant, so that only one caller has the stack for a route lookup.
 * FL_ACT_FOREIGN: not the mesh's. */
static __always_inline int fl_skb_act(struct __sk_buff *skb, const struct lb_config *config, const struct lb_verdict *v,
				      bool may_return)
{
	union lb_backend *outer = FL_CPU(outer);
	struct lb_env env = {0};
	int action;

	if (v->reason == LB_REASON_NOT_OURS)
		return FL_ACT_FOREIGN;
	if (v->reason == LB_REASON_ENTRY_CUT && fl_is_cutter(skb->ifindex))
		return fl_cut(skb, v->icmp_mtu); /* counted where it came in */
	/* XDP has counted what the decision leaves to the kernel. */
	if (v->action != LB_PASS || config->flags & (LB_CONFIG_TC_ALONE | LB_CONFIG_NEEDS_KERNEL) ||
	    skb->ifindex != config->uplink_ifindex) {
		lb_env_count(&env, v->reason);
		if (!(config->flags & LB_CONFIG_TC_ALONE))
			fl_count_beside_xdp(skb, config, v);
		if (config->is_watched)
			fl_watch(skb, v, LB_HOOK_UPLINK);
	}
	switch (v->action) {
	case LB_ENCAP:
	case LB_REENCAP:
		return fl_skb_forward(skb, config, v, outer);
	case LB_DELIVER:
		action = fl_skb_deliver(skb, v->task, v->strip);
		fl_skb_checksum(skb, v);
		return action;
	case LB_RETURN:
		if (!may_return || !fl_skb_strip(skb))
			return TC_ACT_SHOT;
		/* The node is its own client by UDP, and at an announced address (dataplane/machine/routes.h). */
		return lb_is_own(&env, config, v->daddr_be) ? FL_ACT_RETURNED : fl_skb_to_client(skb, config, v->daddr_be);
	case LB_ICMP:
		if (v->strip && !fl_skb_strip(skb))
			return TC_ACT_SHOT;
		/* Another header than the network one is taken off for a link without Ethernet, unless by
		 * route. A tunnelled packet's Ethernet source is another node, not the client's router. */
		if (fl_skb_icmp(skb, v, skb->cb[0] | v->strip) != TC_ACT_REDIRECT)
			return TC_ACT_SHOT;
		if (skb->cb[FL_CB_HAIRPIN])
			return fl_skb_to_loopback(skb);
		return config->flags & LB_CONFIG_IPSEC ? fl_ipsec_to_client(skb) : TC_ACT_REDIRECT;
	case LB_SYN_ACK:
		return fl_skb_cookie(skb, config, v, outer);
	case LB_DROP:
		return TC_ACT_SHOT;
	default:
		if (v->reason == LB_REASON_TUNNEL_NOT_OURS)
			return FL_ACT_OVERLAY;
		if (v->strip && !fl_skb_strip(skb)) /* the kernel is to reset the connection */
			return TC_ACT_SHOT;
		if (v->reason == LB_REASON_SEARCH_UNKNOWN)
			return FL_ACT_RESET;
		return v->reason == LB_REASON_ENTRY_CUT ? fl_cut(skb, v->icmp_mtu) : TC_ACT_UNSPEC;
	}
}

static __always_inline int fl_uplink_begin(struct __sk_buff *skb, bool tunnelled)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {.segment = skb->gso_size, .hairpin = tunnelled ? 0 : skb->cb[FL_CB_HAIRPIN]};
	struct lb_verdict *v = FL_CPU(verdict);

	if (!config)
		return TC_ACT_UNSPEC;
	lb_uplink_begin(&env, config, &frame, tunnelled, v);
	lb_barrier();
	return v->action == LB_MISS ? FL_ACT_MISS : fl_skb_act(skb, config, v, tunnelled);
}

/* These three stand side by side, each with most of the stack. */
lb_global int fl_uplink_entry(struct __sk_buff *skb)
{
	return fl_uplink_begin(skb, false);
}

lb_global int fl_uplink_tunnel(struct __sk_buff *skb)
{
	return fl_uplink_begin(skb, true);
}

lb_global int fl_uplink_missed(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {.segment = skb->gso_size, .hairpin = skb->cb[FL_CB_HAIRPIN]};
	struct lb_verdict *v = FL_CPU(verdict);

	if (!config)
		return TC_ACT_UNSPEC;
	lb_uplink_end(&env, &frame, v);
	lb_barrier();
	return fl_skb_act(skb, config, v, false);
}

/* The program for a tunnelled frame with IPv6 inside. */
static __always_inline enum fl_ipv6_slot fl_tunnel6_slot(const struct lb_config *config, const struct lb_frame *frame)
{
	const uint8_t *vxlan = frame->data + LB_AT_VXLAN;

	if (vxlan + LB_VXLAN_LEN > frame->end)
		return FL_IPV6_UPLINK;
	return (lb_load32(vxlan + LB_VXLAN_VNI) & LB_VXLAN_VNI_MASK_BE) != config->vni_be ? FL_IPV6_OVERLAY_TUNNEL : FL_IPV6_UPLINK;
}

/* A frame for the kernel, unless it answers the node's own UDP, or would do harm there. foreign: it was not tunnelled. */
static __always_inline int fl_skb_pass(struct __sk_buff *skb, const struct lb_config *config, bool foreign)
{
	int action;

	if (fl_hairpin_returns(skb, config, foreign))
		return fl_skb_to_loopback(skb);
	if (!foreign)
		return TC_ACT_UNSPEC;
	if (fl_hairpin_is_forged(skb, config) || fl_is_early(skb))
		return TC_ACT_SHOT;
	action = fl_answer_announced(skb);
	return action == FL_ANSWER_RESET ? fl_reset_unknown(skb) : action;
}

SEC("tc")
int fl_mesh_skb(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	int action;

	if (!config)
		return TC_ACT_UNSPEC;
	if (!lb_is_tunnelled(config, &frame)) {
		action = fl_uplink_entry(skb);
	} else if (lb_tunnels_ipv6(&frame)) {
		if (fl_skb_call_ipv6(skb, fl_tunnel6_slot(config, &frame)) == TC_ACT_SHOT)
			return TC_ACT_SHOT;
		action = fl_uplink_tunnel(skb); /* a node without IPv6 passes and counts the frame */
	} else {
		action = FL_IN_ORDER;
		if (fl_reorders && lb_tunnel_needs_order(config, &frame))
			action = fl_reorder(skb, LB_SIDE_ORDER_TUNNEL);
		if (action == FL_IN_ORDER)
			action = fl_uplink_tunnel(skb);
	}
	if (action == FL_ACT_MISS) {
		lb_arrive(&(struct lb_env){0}, skb);
		action = fl_uplink_missed(skb);
	}
	if (action == FL_ACT_OVERLAY) {
		bpf_tail_call(skb, &fl_stages, FL_STAGE_OVERLAY);
		return fl_drop_uncalled();
	}
	if (action == FL_ACT_RESET)
		return fl_reset_unknown(skb);
	if (action == FL_ACT_FOREIGN || action == FL_ACT_RETURNED)
		return fl_skb_pass(skb, config, action == FL_ACT_FOREIGN);
	return action;
}

/* In its place while every published port is the director's and the node has no peers, because it loads faster. */
SEC("tc")
int fl_pass_skb(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	return config ? fl_skb_pass(skb, config, true) : TC_ACT_UNSPEC;
}
#endif
