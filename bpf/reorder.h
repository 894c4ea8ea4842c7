/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_REORDER_H
#define FL_BPF_REORDER_H
/*
 * tc holds the fragments that are ahead of their first one (lb_reorder.h). When that comes, they arrive again on its
 * interface, behind it. This runs before the decision, so it serves the mesh, the director and the node's own sockets alike.
 */
#include "bpf/release.h"
#include "bpf/skb.h"

/* Out of line, because fl_reorder's frame is part of fl_task's deepest chain of calls. */
lb_global int fl_may_be_ours(struct __sk_buff *skb, uint32_t daddr_be)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_env env = {.hairpin = skb->cb[FL_CB_HAIRPIN]};

	/* A server's reply may be for any address, also after the cutter. */
	if (fl_directs && (skb->pkt_type == FL_PACKET_HOST || fl_is_cutter(skb->ifindex)))
		return 1;
	return config && lb_is_own(&env, config, daddr_be);
}

/* For a fragment. side: one of LB_SIDE_ORDER*. Returns FL_IN_ORDER or an action of tc. */
lb_global int fl_reorder(struct __sk_buff *skb, uint32_t side)
{
	const struct lb_frame frame = fl_skb_pulled(skb);
	const uint8_t *eth = side == LB_SIDE_ORDER_TUNNEL ? frame.data + LB_OUTER_LEN : frame.data;
	struct lb_fragment_key key;
	uint32_t total;
	bool later;

	if (eth + LB_AT_L4 > frame.end ||
	    !lb_reorder_key(eth, frame.end, (enum lb_fragment_side)side, side == LB_SIDE_ORDER_TASK ? skb->ifindex : 0, &key))
		return FL_IN_ORDER;
	later = lb_load16(eth + LB_AT_IP + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE;
	total = lb_swap16(lb_load16(eth + LB_AT_IP + LB_IP_TOTAL));
	if (side == LB_SIDE_ORDER && !fl_may_be_ours(skb, key.daddr_be))
		return FL_IN_ORDER;
	return fl_put_in_order(skb, &key, later, total);
}

/* Before a frame goes to the cutter, where a first fragment falls behind the short ones that follow it. */
lb_global int fl_reorder_note_cut(struct __sk_buff *skb, uint32_t mtu)
{
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_fragment_key key;

	if (frame.data + LB_AT_L4 <= frame.end &&
	    (lb_load16(frame.data + LB_AT_IP + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE)) == LB_IP_MF_BE &&
	    lb_reorder_key(frame.data, frame.end, LB_SIDE_ORDER, 0, &key))
		lb_reorder_note(&(struct lb_env){0}, &key, (uint16_t)mtu);
	return 0;
}
#endif
