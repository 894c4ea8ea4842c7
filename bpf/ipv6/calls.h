/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_CALLS_H
#define FL_BPF_IPV6_CALLS_H
/*
 * The attached programs hand IPv6 clients to programs of their own by tail calls. These have their own stack and their own
 * limit in the verifier, and a node without IPv6 frontends never loads them. Only a program's main function may make the call.
 */
#include "bpf/ipv6/slots.h"

#if LB_ENV_SKB
FL_MAP(fl_ipv6_tc, BPF_MAP_TYPE_PROG_ARRAY, FL_IPV6_SLOTS, uint32_t, uint32_t, 0);

enum { FL_CB_BARE = 2 }; /* in skb->cb[0]: the link has no Ethernet, and the packet has no header for it yet */

static __always_inline int fl_skb_call_ipv6(struct __sk_buff *skb, enum fl_ipv6_slot slot)
{
	bpf_tail_call(skb, &fl_ipv6_tc, slot);
	return TC_ACT_UNSPEC;
}
#else
/* The driver pins it, under a name that depends on the way of attaching. */
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, FL_IPV6_SLOTS);
	__type(key, uint32_t);
	__type(value, uint32_t);
} fl_ipv6_xdp SEC(".maps");
#endif
#endif
