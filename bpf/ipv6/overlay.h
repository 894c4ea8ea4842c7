/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_OVERLAY_H
#define FL_BPF_IPV6_OVERLAY_H
/* As bpf/overlay.h and bpf/vip_packet.h, for IPv6 between tasks. The steps share this CPU's verdict and query. */
#include "bpf/ipv6/skb.h"
#include "bpf/overlay_send.h"
#include "bpf/vip_maps.h"
#include "lbtables/overlay/lb_vip6.h"

lb_global int fl_overlay6_decide(struct __sk_buff *skb)
{
	struct lb_verdict *v = FL_CPU(verdict);
	union lb_backend *outer = FL_CPU(outer);
	const struct lb_frame frame = fl_skb_pulled(skb);

	lb_overlay6_task(&(struct lb_env){.segment = skb->gso_size}, &frame, skb->ifindex, outer, v);
	return 0;
}

lb_global int fl_overlay6_decide_tunnel(struct __sk_buff *skb)
{
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_skb_pulled(skb);

	lb_overlay6_uplink(&(struct lb_env){0}, &frame, v);
	return 0;
}

lb_global int fl_vip6_read(struct __sk_buff *skb, uint32_t ifindex, int inbound, struct lb_vip_query *q)
{
	const struct lb_frame frame = fl_skb_pulled(skb);

	if (q)
		lb_vip6_read(&(struct lb_env){0}, &frame, ifindex, inbound, q);
	return 0;
}

lb_global int fl_vip6_send(struct __sk_buff *skb, const struct lb_vip_query *q)
{
	struct lb_verdict *v = FL_CPU(verdict);
	union lb_backend *outer = FL_CPU(outer);
	const struct lb_frame frame = fl_skb_pulled(skb);

	if (q)
		lb_vip6_send(&(struct lb_env){.segment = skb->gso_size}, &frame, q, outer, v);
	return 0;
}

lb_global int fl_vip6_apply(struct __sk_buff *skb, const struct lb_vip_query *q)
{
	struct lb_verdict *v = FL_CPU(verdict);
	struct lb_packet6 *p6 = FL_CPU(packet6);
	const struct lb_frame frame = fl_skb_pulled(skb);

	if (!q || q->result != LB_VIP_TRANSLATED)
		return 0;
	v->l4_check = 0;
	p6->header_diff = 0;
	lb_vip6_apply(&(struct lb_env){0}, &frame, q, v);
	fl_skb_checksum6(skb, v);
	return 0;
}

/* To the verdict's task, which may have flows to virtual IPs. */
static __always_inline int fl_overlay6_deliver(struct __sk_buff *skb, const struct lb_verdict *v)
{
	struct lb_vip_query *q = FL_CPU(vip_query);
	struct lb_env env = {0};

	if (v->action == LB_DELIVER_TRANSLATED && lb_parse6(&env, skb, LB_ETH_LEN, false)) {
		fl_vip6_read(skb, v->ifindex, true, q);
		lb_vip_translate(&env, q, true);
		fl_vip6_apply(skb, q);
	}
	return fl_skb_to_task(skb, v->ifindex);
}

lb_global int fl_overlay6_reset(struct __sk_buff *skb)
{
	uint8_t *data;

	if (!lb_make_reset6(&(struct lb_env){0}, skb, LB_ETH_LEN) || !fl_skb_put_front(skb))
		return TC_ACT_SHOT;
	data = (uint8_t *)(long)skb->data;
	if (data + LB_ETH_LEN > (uint8_t *)(long)skb->data_end)
		return TC_ACT_SHOT;
	lb_swap_macs(data);
	return (int)bpf_redirect(skb->ifindex, 0);
}

SEC("tc")
int fl_overlay6(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_verdict *v = FL_CPU(verdict);
	const union lb_backend *outer = FL_CPU(outer);
	struct lb_vip_query *q = FL_CPU(vip_query);
	struct lb_env env = {0};
	struct lb_frame frame;

	fl_skb_frame(skb, &frame);
	if (!config || !lb_parse6(&env, skb, LB_ETH_LEN, false))
		return TC_ACT_UNSPEC;
	fl_overlay6_decide(skb);
	if (v->action == LB_MISS) {
		fl_vip6_read(skb, skb->ifindex, false, q);
		lb_vip_translate(&env, q, false);
		fl_vip_count_flow(q);
		fl_vip6_send(skb, q);
		fl_vip6_apply(skb, q);
	}
	if (v->reason == LB_REASON_NOT_OURS)
		return TC_ACT_UNSPEC;
	fl_count6(skb, config, v, LB_HOOK_TASK);
	switch (v->action) {
	case LB_DELIVER:
	case LB_DELIVER_TRANSLATED:
		return fl_overlay6_deliver(skb, v);
	case LB_TUNNEL:
		return fl_overlay_send(skb, config, outer, v->daddr_be);
	case LB_RESET:
		return fl_overlay6_reset(skb);
	case LB_TURN:
		return (int)bpf_redirect(skb->ifindex, 0);
	case LB_ICMP:
		return fl_skb_icmp6(skb, lb_icmp6_kind(v->icmp_type, v->icmp_code), v->icmp_mtu, false);
	case LB_DROP:
		return TC_ACT_SHOT;
	default:
		return TC_ACT_UNSPEC;
	}
}

/* The caller has checked how the frame arrived, if its network is encrypted. */
SEC("tc")
int fl_overlay6_arrived(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_verdict *v = FL_CPU(verdict);
	struct lb_frame frame;

	if (!config)
		return TC_ACT_UNSPEC;
	fl_skb_frame(skb, &frame);
	lb_parse6(&(struct lb_env){0}, skb, LB_OUTER_LEN + LB_ETH_LEN, false);
	fl_overlay6_decide_tunnel(skb);
	if (v->reason == LB_REASON_TUNNEL_NOT_OURS)
		return TC_ACT_UNSPEC;
	fl_count6(skb, config, v, LB_HOOK_UPLINK);
	if (!v->strip)
		return v->action == LB_DROP ? TC_ACT_SHOT : TC_ACT_UNSPEC;
	if (!fl_skb_strip(skb))
		return TC_ACT_SHOT;
	fl_skb_checksum6(skb, v);
	return fl_overlay6_deliver(skb, v);
}
#endif
