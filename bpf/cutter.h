/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_CUTTER_H
#define FL_BPF_CUTTER_H
/*
 * Datagrams for published ports that are too long for the tunnel and may be fragmented (no DF).
 *
 *   uplink --redirect--> flcut0 ===veth=== flcut1 --> to itself, once for each part. Each
 *                        (completes an open           part goes the mesh's way like any
 *                        checksum, splits a batch)    packet
 *
 * The first part goes first: the others find their way by what is noted of it.
 *
 * A task's reply that is too long for its translation to IPv6 comes from the task's veth, and its parts return there.
 */
#include "bpf/reorder.h"
#include "lbtables/frontend/lb_index.h"
#include "lbtables/packet/lb_translate.h"

enum { FL_PARTS_MAX = 32 }; /* in one pass; a rest that is still too long comes again */

/* The payload of each part but the last. */
static __always_inline uint32_t fl_part_bytes(uint32_t mark)
{
	const uint32_t part = ((mark & 0xffff) - LB_IP_MIN) & ~7U;

	return part < FL_ROOM_MAX ? part : (uint32_t)FL_ROOM_MAX;
}

/* Makes the frame the part that its mark says. 0, or what is not as it was. */
lb_global int fl_take_part(struct __sk_buff *skb)
{
	const uint32_t mark = skb->mark;
	const uint32_t part = fl_part_bytes(mark);
	uint32_t total, place;
	const bool rest = mark & FL_CUT_REST;
	uint8_t *ip = (uint8_t *)(long)skb->data + LB_ETH_LEN;
	uint16_t was[2], now[2];

	skb->mark = 0;
	if (mark == FL_HELD_MARK) /* the daemon has a copy */
		return -1;
	skb->cb[FL_CB_HAIRPIN] = mark & FL_CUT_HAIRPIN;
	/* FL_CUT alone: a task has forwarded it (agent/network/firewall.c). If no service takes it, the kernel refuses it. */
	if (mark == FL_CUT)
		return (int)bpf_skb_change_type(skb, FL_PACKET_HOST);
	if (!(mark & 0xffff))
		return 0;
	if (ip + LB_IP_MIN > (uint8_t *)(long)skb->data_end || ip[0] != 0x45)
		return -1;
	was[0] = lb_load16(ip + 2);
	was[1] = lb_load16(ip + 6);
	total = lb_swap16(was[0]);
	place = lb_swap16(was[1]);
	if (total <= LB_IP_MIN + part)
		return -1;
	if (rest) {
		if (bpf_skb_adjust_room(skb, -(int32_t)part, BPF_ADJ_ROOM_NET, 0))
			return -1;
		total -= part;
		place += part / 8;
	} else {
		total = LB_IP_MIN + part;
		place |= 0x2000; /* more fragments */
		if (bpf_skb_change_tail(skb, LB_ETH_LEN + total, 0))
			return -1;
	}
	now[0] = lb_swap16((uint16_t)total);
	now[1] = lb_swap16((uint16_t)place);
	ip = (uint8_t *)(long)skb->data + LB_ETH_LEN;
	if (ip + LB_IP_MIN > (uint8_t *)(long)skb->data_end)
		return -1;
	lb_store16(ip + 2, now[0]);
	lb_store16(ip + 6, now[1]);
	lb_store16(ip + 10, lb_csum_apply(lb_load16(ip + 10), lb_diff16(was[0], now[0]) +
								  lb_diff16(was[1], now[1])));
	return 0;
}

/*
 * On flcut1. mark: with the MTU. All parts join the queue together, because a receiver gives a datagram up if too many others come
 * between its fragments (ipfrag_max_dist). Inlined, it would share a load with its caller, and the verifier refuses that for a
 * context.
 */
lb_global int fl_cut_in_parts(struct __sk_buff *skb, uint32_t mark)
{
	LB_NO_UNROLL
	for (uint32_t parts = 1;; parts++) {
		skb->mark = mark;
		if (bpf_clone_redirect(skb, skb->ifindex, BPF_F_INGRESS))
			return TC_ACT_SHOT;
		skb->mark = mark | FL_CUT_REST;
		if (parts == FL_PARTS_MAX || skb->len - fl_part_bytes(mark) <= LB_ETH_LEN + (mark & 0xffff))
			return (int)bpf_redirect(skb->ifindex, BPF_F_INGRESS);
		if (fl_take_part(skb))
			return TC_ACT_SHOT;
	}
}

/* To flcut0; there, to itself for each part. Without it the kernel says that nobody listens. */
lb_global int fl_cut(struct __sk_buff *skb, uint32_t mtu)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);
	const uint32_t mark = FL_CUT | skb->cb[FL_CB_HAIRPIN] | (mtu & 0xffff);

	if (!cutter || !cutter->out)
		return TC_ACT_UNSPEC;
	fl_reorder_note_cut(skb, mtu);
	if (skb->ifindex != cutter->in) {
		skb->mark = 0;
		return (int)bpf_redirect(cutter->out, 0);
	}
	return fl_cut_in_parts(skb, mark);
}

/* On flcut1, for a frame with FL_CUT_REPLY. The task's hook has checked its source address. */
lb_global int fl_cut_reply(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_env env = {0};
	const struct lb_task *task;
	uint32_t source_be, id;

	if (!config || fl_take_part(skb) || bpf_skb_load_bytes(skb, LB_AT_IP + LB_IP_SADDR, &source_be, sizeof(source_be)))
		return TC_ACT_SHOT;
	if (skb->len > LB_ETH_LEN + LB_FRAGMENT4_MAX)
		return fl_cut_in_parts(skb, FL_CUT | FL_CUT_REPLY | LB_FRAGMENT4_MAX);
	id = lb_index_find(&env, config, source_be, LB_INDEX_TASK_ADDR);
	task = id ? lb_env_task(&env, id) : NULL;
	return task ? (int)bpf_redirect(task->ifindex, BPF_F_INGRESS) : TC_ACT_SHOT;
}
#endif
