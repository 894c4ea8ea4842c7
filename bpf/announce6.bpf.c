// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * Neighbour discovery and the nodes' messages for announced addresses.
 * Their tc filters exist only while an IPv6 address is announced.
 */
#include "bpf/announce.h"

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, uint32_t);
	__type(value, struct lb_announce6);
} fl_announced6 SEC(".maps");

/* Copies of the frames. The stack takes only aligned access, which the tag's fields do not have. */
struct frames {
	uint8_t in[LB_ND_FRAME + 2], out[LB_ND_FRAME + 2];
} __attribute__((aligned(8)));

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, uint32_t);
	__type(value, struct frames);
} fl_nd_frames SEC(".maps");

static __always_inline int answer(struct __sk_buff *skb)
{
	const uint32_t key = 0;
	struct lb_announce6 *all = bpf_map_lookup_elem(&fl_announced6, &key);
	struct frames *frames = bpf_map_lookup_elem(&fl_nd_frames, &key);
	struct lb_heard heard = heard_now(skb);
	uint64_t length;

	if (!frames)
		return TC_ACT_UNSPEC;
	__builtin_memset(frames, 0, sizeof(*frames));
	if (!all || bpf_skb_load_bytes(skb, 0, frames->in, LB_ND_MAC_OPTION))
		return TC_ACT_UNSPEC;
	length = lb_nd_length(frames->in);
	if ((length >= LB_ND_TAG_OPTION && bpf_skb_load_bytes(skb, 0, frames->in, LB_ND_TAG_OPTION)) ||
	    (length >= LB_ND_TAG_OPTION + 8 && bpf_skb_load_bytes(skb, 0, frames->in, LB_ND_TAG_OPTION + 8)) ||
	    (length >= LB_ND_TAG_OPTION + 16 && bpf_skb_load_bytes(skb, 0, frames->in, LB_ND_TAG_OPTION + 16)) ||
	    (length >= LB_ND_FRAME && bpf_skb_load_bytes(skb, 0, frames->in, LB_ND_FRAME)))
		return TC_ACT_UNSPEC;
	length = lb_announce6_receive(all, frames->in, frames->out, &heard);
	tell_daemon(&heard);
	if (!length)
		return TC_ACT_UNSPEC;
	if (lb_nd_readdress(all, frames->in) && !bpf_skb_store_bytes(skb, 0, frames->in, LB_ND_TAG_OPTION, 0))
		bpf_clone_redirect(skb, skb->ifindex, BPF_F_INGRESS);
	if (bpf_skb_change_tail(skb, LB_ND_FRAME, 0) || bpf_skb_store_bytes(skb, 0, frames->out, LB_ND_FRAME, 0) ||
	    bpf_skb_change_tail(skb, (uint32_t)length, 0))
		return TC_ACT_SHOT;
	return (int)bpf_redirect(skb->ifindex, 0);
}

SEC("tc")
int fl_nd(struct __sk_buff *skb)
{
	const uint8_t *eth = (const uint8_t *)(long)skb->data;

	if (eth + LB_ND_TYPE <= (const uint8_t *)(long)skb->data_end && eth[LB_ETH_LEN + LB_IP6_NEXT] != LB_ND_PROTO)
		return TC_ACT_UNSPEC;
	return skb->pkt_type == PACKET_OTHERHOST ? TC_ACT_UNSPEC : answer(skb);
}

SEC("tc")
int fl_elect6(struct __sk_buff *skb)
{
	const uint32_t key = 0;
	struct lb_announce6 *all = bpf_map_lookup_elem(&fl_announced6, &key);
	uint8_t *eth;

	if (!all)
		return TC_ACT_UNSPEC;
	eth = message_of(skb);
	if (!eth)
		return TC_ACT_UNSPEC;
	return take_message(skb, &all->table, lb_message_find6(all, eth), eth);
}

SEC("lwt_xmit")
int fl_inward6(struct __sk_buff *skb)
{
	const uint32_t key = 0;
	const struct lb_announce6 *all = bpf_map_lookup_elem(&fl_announced6, &key);
	struct lb_addr6 destination;

	if (!all || bpf_skb_load_bytes(skb, LB_IP6_DADDR, &destination, sizeof(destination)))
		return BPF_OK;
	return lead_inward(skb, &all->table, lb_announce6_find(all, destination.half[0], destination.half[1]));
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
