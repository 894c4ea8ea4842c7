/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_CALLS_H
#define FL_BPF_CALLS_H
/*
 * The attached programs hand IPv6 to programs of their own by tail calls. These have their own stack and their own limit in
 * the verifier, and a node without IPv6 never loads them. Only a program's main function may make the call.
 */
#include "bpf/env.h"
#include "lbtables/packet/lb_packet6.h"

/* Has the driver put a program into this slot of fl_ipv6_tc? A call that returns then means that the slot was emptied. */
static __always_inline bool fl_is_filled(enum fl_ipv6_slot slot)
{
	const uint32_t *filled = FL_LOOKUP(fl_filled, 0);

	return filled && *filled >> slot & 1;
}

#if LB_ENV_SKB
enum { FL_CB_BARE = 2 }; /* in skb->cb[0]: the link has no Ethernet, and the packet has no header for it yet */

static __always_inline int fl_drop_uncalled(void)
{
	lb_env_count(&(struct lb_env){0}, LB_REASON_DROP_INTERNAL);
	return TC_ACT_SHOT;
}

/* The caller lacks the IPv6 tables. So the kernel gets only the TCP and UDP that a socket awaits, and resets nothing. */
lb_global int fl_skb_lacks_ipv6(struct __sk_buff *skb)
{
	uint8_t ip[LB_IP6_LEN + LB_TCP_MIN] __attribute__((aligned(8))) = {0};
	struct bpf_sock_tuple *tuple = (struct bpf_sock_tuple *)(ip + LB_IP6_SADDR);
	struct bpf_sock *socket;
	bool is_awaited;

	if (skb->protocol != LB_ETHERTYPE_IPV6_BE ||
	    bpf_skb_load_bytes_relative(skb, 0, ip, LB_IP6_LEN + LB_UDP_LEN, BPF_HDR_START_NET) ||
	    ip[LB_IP6_NEXT] == LB_PROTO_FRAGMENT)
		return fl_drop_uncalled();
	if (ip[LB_IP6_NEXT] == LB_PROTO_UDP) {
		socket = bpf_sk_lookup_udp(skb, tuple, sizeof(tuple->ipv6), BPF_F_CURRENT_NETNS, 0);
		if (!socket)
			return fl_drop_uncalled();
		bpf_sk_release(socket);
		return TC_ACT_UNSPEC;
	}
	if (ip[LB_IP6_NEXT] != LB_PROTO_TCP || bpf_skb_load_bytes_relative(skb, 0, ip, sizeof(ip), BPF_HDR_START_NET))
		return TC_ACT_UNSPEC;
	socket = bpf_skc_lookup_tcp(skb, tuple, sizeof(tuple->ipv6), BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return fl_drop_uncalled();
	is_awaited = socket->state != BPF_TCP_LISTEN || ip[LB_IP6_LEN + LB_TCP_FLAGS] & LB_TCP_SYN;
	bpf_sk_release(socket);
	return is_awaited ? TC_ACT_UNSPEC : fl_drop_uncalled();
}

/* Returns TC_ACT_UNSPEC on a node that has no such program, and TC_ACT_SHOT if it has gone. */
static __always_inline int fl_skb_call_ipv6(struct __sk_buff *skb, enum fl_ipv6_slot slot)
{
	bpf_tail_call(skb, &fl_ipv6_tc, slot);
	return fl_is_filled(slot) ? fl_skb_lacks_ipv6(skb) : TC_ACT_UNSPEC;
}
#endif
#endif
