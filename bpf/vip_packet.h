/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_VIP_PACKET_H
#define FL_BPF_VIP_PACKET_H
/* Virtual IPs by packet (lb_vip_packet.h): the slow paths of overlay.h. */
#include "bpf/held.h"
#include "bpf/skb.h"
#include "bpf/vip_maps.h"
#include "lbtables/overlay/lb_vip_packet.h"

lb_global int fl_vip_read(struct __sk_buff *skb, uint32_t ifindex, int inbound, struct lb_vip_query *q)
{
	struct lb_frame frame;

	fl_skb_frame(skb, &frame);
	if (q)
		lb_vip_read(&(struct lb_env){0}, &frame, ifindex, inbound, q);
	return 0;
}

lb_global int fl_vip_rewrite_answer(struct __sk_buff *skb, const struct lb_vip_query *q)
{
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_verdict v = {0};

	if (q)
		lb_vip_receive(&(struct lb_env){0}, &frame, q, &v);
	fl_skb_checksum(skb, &v);
	return 0;
}

/* Delivers a frame to a task that may have flows. */
lb_global int fl_vip_receive(struct __sk_buff *skb, uint32_t ifindex)
{
	struct lb_vip_query *q = FL_CPU(vip_query);

	fl_vip_read(skb, ifindex, true, q);
	lb_vip_translate(&(struct lb_env){0}, q, true);
	if (q->result != LB_VIP_UNCHANGED)
		fl_vip_rewrite_answer(skb, q);
	if (q->result == LB_VIP_EARLY)
		fl_hold(skb, &q->datagram);
	else if (q->fragment_first && fl_has_held(&q->datagram))
		fl_release(skb, &q->datagram, ifindex, q->to.saddr_be);
	else
		return fl_skb_to_task(skb, ifindex);
	return TC_ACT_SHOT;
}

lb_global int fl_vip_rewrite_request(struct __sk_buff *skb, const struct lb_vip_query *q, struct lb_verdict *v)
{
	union lb_backend *outer = FL_CPU(outer);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {.segment = skb->gso_size};

	if (!q || !v)
		return 0;
	lb_vip_send(&env, &frame, q, outer, v);
	lb_env_count(&env, v->reason);
	fl_skb_checksum(skb, v);
	return 1;
}

/* Decides on a frame for which lb_overlay_task gave LB_MISS. False: it is used up. */
static __always_inline bool fl_vip_send(struct __sk_buff *skb, struct lb_env *env, struct lb_verdict *v)
{
	struct lb_vip_query *q = FL_CPU(vip_query);

	fl_vip_read(skb, skb->ifindex, false, q);
	if (q->fragment_first && fl_has_held(&q->datagram) && !fl_release_behind(skb, &q->datagram, skb->ifindex))
		return false;
	lb_vip_translate(env, q, false);
	fl_vip_count_flow(q);
	if (q->result == LB_VIP_EARLY)
		fl_hold(skb, &q->datagram);
	return fl_vip_rewrite_request(skb, q, v);
}
#endif
