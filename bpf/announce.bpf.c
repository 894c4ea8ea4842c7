// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* ARP and the nodes' messages for announced addresses. Each tc filter matches its EtherType, so other packets run neither. */
#include "bpf/announce.h"

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, uint32_t);
	__type(value, struct lb_announce);
} fl_announced SEC(".maps");

/*
 * Sends the answer to a neighbour's request. The kernel would have learnt that neighbour's MAC from the request, and replies
 * go by the kernel's table. So the frame goes on to it as the neighbour's gratuitous ARP.
 */
static __always_inline int answer_and_learn(struct __sk_buff *skb)
{
	uint8_t neighbour[10]; /* MAC and address */

	bpf_clone_redirect(skb, skb->ifindex, 0);
	if (bpf_skb_load_bytes(skb, LB_ETH_LEN + LB_ARP_TARGET_MAC, neighbour, sizeof(neighbour)) ||
	    bpf_skb_store_bytes(skb, LB_ETH_LEN + LB_ARP_SENDER_MAC, neighbour, sizeof(neighbour), 0))
		return TC_ACT_SHOT;
	return TC_ACT_OK;
}

SEC("tc")
int fl_arp(struct __sk_buff *skb)
{
	const uint32_t key = 0;
	struct lb_announce *table = bpf_map_lookup_elem(&fl_announced, &key);
	struct lb_heard heard = heard_now(skb);
	struct lb_frame frame;
	bool answers;

	if (!table || skb->pkt_type == PACKET_OTHERHOST ||
	    bpf_skb_pull_data(skb, skb->len < LB_ANNOUNCE_FRAME ? skb->len : LB_ANNOUNCE_FRAME))
		return TC_ACT_UNSPEC;
	frame = (struct lb_frame){(uint8_t *)(long)skb->data, (uint8_t *)(long)skb->data_end, skb->len};
	answers = lb_announce_receive(table, &frame, &heard);
	tell_daemon(&heard);
	if (!answers)
		return TC_ACT_UNSPEC;
	if (frame.data + LB_ETH_LEN + LB_ARP_LEN <= frame.end && frame.data[LB_ETH_LEN + LB_ARP_OPERATION_LOW] == 2 &&
	    lb_load32(frame.data + LB_ETH_LEN + LB_ARP_TARGET) &&
	    lb_load32(frame.data + LB_ETH_LEN + LB_ARP_TARGET) != lb_load32(frame.data + LB_ETH_LEN + LB_ARP_SENDER))
		return answer_and_learn(skb);
	return (int)bpf_redirect(skb->ifindex, 0);
}

SEC("tc")
int fl_elect(struct __sk_buff *skb)
{
	const uint32_t key = 0;
	struct lb_announce *table = bpf_map_lookup_elem(&fl_announced, &key);
	uint8_t *eth;

	if (!table)
		return TC_ACT_UNSPEC;
	eth = message_of(skb);
	if (!eth)
		return TC_ACT_UNSPEC;
	return take_message(skb, table, lb_message_find(table, eth), eth);
}

SEC("lwt_xmit")
int fl_inward(struct __sk_buff *skb)
{
	const uint32_t key = 0;
	const struct lb_announce *table = bpf_map_lookup_elem(&fl_announced, &key);
	uint32_t destination_be;

	if (!table || bpf_skb_load_bytes(skb, LB_IP_DADDR, &destination_be, sizeof(destination_be)))
		return BPF_OK;
	return lead_inward(skb, table, lb_announce_find(table, destination_be));
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
