/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_RESET_H
#define FL_BPF_RESET_H
/*
 * The entry node's kernel resets a connection that no task has, but only at an address that it owns. It would
 * route a packet for an announced address back into the data plane (dataplane/machine/routes.h).
 */
#include "bpf/wireguard.h"
#include "lbtables/packet/lb_reset.h"

static __always_inline bool fl_is_routed_inward(struct __sk_buff *skb, const struct lb_config *config, const uint8_t *ip)
{
	struct bpf_fib_lookup fib = {
	    .family = 2, /* AF_INET */
	    .ipv4_src = lb_load32(ip + LB_IP_SADDR),
	    .ipv4_dst = lb_load32(ip + LB_IP_DADDR),
	    .ifindex = config->uplink_ifindex,
	};
	const long found = bpf_fib_lookup(skb, &fib, sizeof(fib), 0);
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);

	return (found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH) && cutter && cutter->out == fib.ifindex;
}

/* The frame is the client's segment, without a tunnel. */
__noinline int fl_reset_unknown(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_frame frame;
	struct lb_ip p;

	fl_skb_frame(skb, &frame);
	if (!config || frame.data + LB_RESET_FRAME > frame.end || !fl_is_routed_inward(skb, config, frame.data + LB_AT_IP))
		return TC_ACT_UNSPEC;
	if (frame.data[LB_AT_IP] != LB_IP_PLAIN || frame.data[LB_AT_IP + LB_IP_PROTO] != LB_PROTO_TCP ||
	    lb_load16(frame.data + LB_AT_IP + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE))
		return TC_ACT_SHOT;
	p.saddr_be = lb_load32(frame.data + LB_AT_IP + LB_IP_SADDR);
	p.daddr_be = lb_load32(frame.data + LB_AT_IP + LB_IP_DADDR);
	p.total = lb_swap16(lb_load16(frame.data + LB_AT_IP + LB_IP_TOTAL));
	lb_write_reset(frame.data, &p);
	if (bpf_skb_change_tail(skb, LB_RESET_FRAME, 0))
		return TC_ACT_SHOT;
	return fl_skb_to_client(skb, config, p.saddr_be);
}
#endif
