/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_VLAN_H
#define FL_BPF_VLAN_H
/*
 * An uplink that is a VLAN has no XDP of its own, so the program runs on the card below. The card
 * may leave the tag in the frame, or strip it and attach it to the skb after XDP. The decision sees
 * an untagged frame either way, and each frame that XDP sends gets the uplink's tag.
 */
#include "bpf/env.h"

enum { FL_VLAN_LEN = 4 };
#define FL_VLAN_MASK_BE LB_BE32(0xffff0fffU) /* without the priority */

/* Removes the uplink's tag from the frame and returns it; 0: the frame has none. */
static __always_inline uint32_t fl_vlan_pop(struct xdp_md *ctx)
{
	uint8_t *data = (uint8_t *)(long)ctx->data;
	uint32_t tag_be;

	if (data + LB_ETH_LEN + FL_VLAN_LEN > (uint8_t *)(long)ctx->data_end)
		return 0;
	tag_be = lb_load32(data + LB_ETH_TYPE);
	if ((tag_be & FL_VLAN_MASK_BE) != fl_vlan_be)
		return 0;
	for (int at = LB_ETH_TYPE - 4; at >= 0; at -= 4)
		lb_store32(data + at + FL_VLAN_LEN, lb_load32(data + at));
	bpf_xdp_adjust_head(ctx, FL_VLAN_LEN); /* cannot fail: an Ethernet header remains */
	return tag_be;
}

/* True: the frame has the tag now. */
static __always_inline bool fl_vlan_push(struct xdp_md *ctx, uint32_t tag_be)
{
	uint8_t *data;

	if (bpf_xdp_adjust_head(ctx, -FL_VLAN_LEN))
		return false;
	data = (uint8_t *)(long)ctx->data;
	if (data + LB_ETH_LEN + FL_VLAN_LEN > (uint8_t *)(long)ctx->data_end)
		return false;
	for (int at = 0; at < LB_ETH_TYPE; at += 4)
		lb_store32(data + at, lb_load32(data + at + FL_VLAN_LEN));
	lb_store32(data + LB_ETH_TYPE, tag_be);
	return true;
}

/* After the decision. tag_be: fl_vlan_pop's; a frame for the kernel gets it back. */
static __always_inline int fl_vlan_finish(struct xdp_md *ctx, int action, uint32_t tag_be)
{
	if (action == XDP_TX || action == XDP_REDIRECT)
		tag_be = fl_vlan_be;
	else if (action != XDP_PASS || !tag_be)
		return action;
	return fl_vlan_push(ctx, tag_be) ? action : XDP_DROP;
}
#endif
