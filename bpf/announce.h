/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_ANNOUNCE_H
#define FL_BPF_ANNOUNCE_H
/* What the filters for announced addresses share: the queue to the daemon, and the nodes' messages. */
#include <stdint.h>

#include <linux/bpf.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_helpers.h>

#include "lbtables/announce/lb_message.h"

struct {
	__uint(type, BPF_MAP_TYPE_QUEUE);
	__uint(max_entries, LB_HEARD_QUEUE);
	__type(value, struct lb_heard);
} fl_heard SEC(".maps");

static __always_inline struct lb_heard heard_now(const struct __sk_buff *skb)
{
	return (struct lb_heard){.at_ms = bpf_ktime_get_ns() / 1000000, .ifindex = skb->ifindex};
}

/* A full queue loses its oldest item. */
static __always_inline void tell_daemon(const struct lb_heard *heard)
{
	if (heard->kind != LB_HEARD_NOTHING)
		bpf_map_push_elem(&fl_heard, heard, BPF_EXIST);
}

/* NULL: the frame is too short, or for another machine. */
static __always_inline uint8_t *message_of(struct __sk_buff *skb)
{
	uint8_t *eth;

	if (skb->pkt_type == PACKET_OTHERHOST || bpf_skb_pull_data(skb, LB_ANNOUNCE_FRAME))
		return (uint8_t *)0;
	eth = (uint8_t *)(long)skb->data;
	if (eth + LB_ANNOUNCE_FRAME > (uint8_t *)(long)skb->data_end)
		return (uint8_t *)0;
	return eth;
}

/* A message that went on would count as a frame that the interface has dropped. */
static __always_inline int take_message(struct __sk_buff *skb, struct lb_announce *table, int found, uint8_t *eth)
{
	struct lb_heard heard = heard_now(skb);
	const bool answers = lb_message_receive(table, found, eth, &heard);

	tell_daemon(&heard);
	if (answers)
		return (int)bpf_redirect(skb->ifindex, 0);
	return heard.kind == LB_HEARD_NOTHING ? TC_ACT_UNSPEC : TC_ACT_STOLEN;
}
#endif
