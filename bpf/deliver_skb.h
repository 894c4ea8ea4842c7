/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DELIVER_SKB_H
#define FL_BPF_DELIVER_SKB_H
/* tc delivers a client's packet to its task, in either family. */
#include "bpf/skb.h"

/* Takes the tunnel's header off. The outer Ethernet addresses stay. */
static __always_inline bool fl_skb_strip(struct __sk_buff *skb)
{
#if LB_ENV_HAS_IPV6
	/* Before Linux 6.3 only this helper changes skb->protocol. It adds 20 bytes. */
	const uint16_t type_be = LB_ETHERTYPE_IPV6_BE;

	return !bpf_skb_change_proto(skb, type_be, 0) &&
	       !bpf_skb_adjust_room(skb, -LB_OUTER_LEN - LB_IP6_GROWTH, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO) &&
	       !bpf_skb_store_bytes(skb, LB_ETH_TYPE, &type_be, sizeof(type_be), 0);
#else
	return !bpf_skb_adjust_room(skb, -LB_OUTER_LEN, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO);
#endif
}

/* A rewritten packet to its task. The Ethernet addresses are written last, and outside the tunnel's
 * header: a change inside would spoil the sum of a card that reports CHECKSUM_COMPLETE. */
static __always_inline int fl_skb_deliver(struct __sk_buff *skb, uint32_t task_id, bool strip)
{
	const struct lb_task *task = FL_LOOKUP(fl_tasks, task_id);
	uint8_t *data;

	if (!task || (strip && !fl_skb_strip(skb)))
		return TC_ACT_SHOT;
	data = (uint8_t *)(long)skb->data;
	if (data + LB_ETH_LEN > (uint8_t *)(long)skb->data_end)
		return TC_ACT_SHOT;
	lb_copy_mac(data, task->mac);
	lb_copy_mac(data + LB_ETH_SOURCE, task->gateway_mac);
	return fl_skb_to_task(skb, task->ifindex);
}

static __always_inline void fl_count_take_over(const struct __sk_buff *skb)
{
	struct fl_counters *counters = FL_LOOKUP(fl_counters, 0);

	if (counters)
		counters->hooks.taken_over += skb->gso_segs ? skb->gso_segs : 1;
}

/* A frame that XDP has marked for a task. */
static __always_inline int fl_skb_take_over(struct __sk_buff *skb, uint32_t task_id, bool strip)
{
	fl_count_take_over(skb);
	return fl_skb_deliver(skb, task_id, strip);
}

static __always_inline void fl_count_beside_xdp(const struct __sk_buff *skb, const struct lb_config *config,
						const struct lb_verdict *v)
{
	struct fl_counters *counters = FL_LOOKUP(fl_counters, 0);

	if (!counters)
		return;
	if (v->action != LB_PASS && skb->ifindex == config->uplink_ifindex)
		counters->hooks.decided++;
	if (v->reason == LB_REASON_ENTRY_LOCAL || v->reason == LB_REASON_TUNNEL_DELIVER)
		counters->hooks.delivered++;
}

enum { FL_VLAN_ID = 0xfff }; /* of a tag; the rest is its priority */
#endif
