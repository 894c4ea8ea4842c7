/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_ANNOUNCE_H
#define FL_BPF_ANNOUNCE_H
/* What the programs for announced addresses share: the holder's route, the queue to the daemon, and the nodes' messages. */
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

/* The index of flcut0. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, uint32_t);
	__type(value, uint32_t);
} fl_cutter_out SEC(".maps");

/*
 * The holder's route to an address runs this for what the node sends or forwards there. The route keeps the link of a standby's,
 * because Linux forgets a masqueraded connection whose link changes. found: the address's entry, or -1.
 */
static __always_inline int lead_inward(struct __sk_buff *skb, const struct lb_announce *table, int found)
{
	const uint16_t type_be = (uint16_t)skb->protocol;
	const uint32_t *cutter = bpf_map_lookup_elem(&fl_cutter_out, &(uint32_t){0});
	uint64_t at = (uint64_t)(int64_t)found;

	__asm__ __volatile__("" : "+r"(at)); /* the verifier must see the bound on the register that indexes */
	if (!cutter || at >= LB_ANNOUNCED_MAX || !lb_read_once32(&table->entries[at].term))
		return BPF_OK;
	if (bpf_skb_change_head(skb, LB_ETH_LEN, 0))
		return BPF_DROP;
	if (bpf_skb_store_bytes(skb, LB_ETH_TYPE, &type_be, sizeof(type_be), 0))
		return BPF_DROP;
	return (int)bpf_redirect(*cutter, 0);
}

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
