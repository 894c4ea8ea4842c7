/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_MADE_UP_H
#define FL_BPF_MADE_UP_H
/*
 * Tunnels of nodes that are none. Nodes know each other by their addresses, and for these the
 * network between them vouches. Behind the node's other interfaces there may be containers of
 * another engine, whose raw sockets say what they like: from there a tunnel is heard if some route
 * to its sender leads out by the same interface.
 */
#include "bpf/env.h"

/* 1: the frame is dropped. */
lb_global int fl_is_made_up(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	uint8_t head[LB_IP_MIN + 4];
	struct bpf_fib_lookup fib = {.family = 2, .l4_protocol = LB_PROTO_UDP};
	struct lb_env env = {0};
	long found;

	if (!config || skb->ifindex == config->uplink_ifindex ||
	    bpf_skb_load_bytes(skb, LB_ETH_LEN, head, sizeof(head)) || head[0] != 0x45 ||
	    head[9] != LB_PROTO_UDP || lb_load32(head + 16) != config->tunnel_be ||
	    lb_load16(head + LB_IP_MIN + 2) != config->vxlan_port_be)
		return 0;
	fib.ifindex = skb->ifindex;
	fib.ipv4_src = lb_load32(head + 16);
	fib.ipv4_dst = lb_load32(head + 12);
	found = bpf_fib_lookup(skb, &fib, sizeof(fib), BPF_FIB_LOOKUP_OUTPUT);
	/* Else there is a route, or forwarding is off and the kernel does not say: then no
	 * container is behind it. */
	if (found < BPF_FIB_LKUP_RET_BLACKHOLE || found > BPF_FIB_LKUP_RET_NOT_FWDED)
		return 0;
	lb_env_count(&env, LB_REASON_DROP_UNKNOWN_NODE);
	return 1;
}
#endif
