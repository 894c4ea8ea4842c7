/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_COOKIE_SKB_H
#define FL_BPF_COOKIE_SKB_H
/* tc carries out LB_SYN_ACK: the SYN's skb leaves as its answer (lbtables/mesh/lb_cookie.h). */
#include "bpf/env.h"
#include "lbtables/mesh/lb_cookie.h"

/* Writes the SYN-ACK over the SYN, inside the tunnel header if there is one. 0: the skb is to be dropped. */
lb_global int fl_skb_cookie_write(struct __sk_buff *skb, uint32_t strip)
{
	struct lb_arrival *a = FL_CPU(arrival);
	const uint32_t front = LB_ETH_LEN + strip;
	const uint64_t length = lb_syn_length(&a->syn);

	if (!length || bpf_skb_store_bytes(skb, front, a->syn.headers, (uint32_t)length, BPF_F_RECOMPUTE_CSUM))
		return 0;
	/* Fails if the NIC has marked the skb as tunnelled. The SYN's data then follow as link padding. */
	if (skb->len > front + length)
		bpf_skb_change_tail(skb, front + (uint32_t)length, 0);
	return 1;
}
#endif
