/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_RESET_H
#define FL_BPF_RESET_H
/*
 * The entry node's kernel resets a connection that no task has, but only at an address that it owns. It would
 * route a packet for an announced address back into the data plane (dataplane/machine/routes.h). So tc answers there in the
 * kernel's place.
 */
#include "bpf/inner.h"
#include "bpf/wireguard.h"
#include "lbtables/mesh/lb_uplink.h"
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

	if (found == BPF_FIB_LKUP_RET_UNSUPP_LWT) /* the holder's route */
		return true;
	return (found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH) && cutter && cutter->out == fib.ifindex;
}

/* The frame is the client's segment, without a tunnel. */
lb_global int fl_reset_unknown(struct __sk_buff *skb)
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

/* Turns a whole echo request into its reply. */
static __always_inline void fl_write_echo_reply(uint8_t *ip, const struct lb_ip *p)
{
	uint8_t *icmp = ip + LB_IP_MIN;

	lb_store32(ip + LB_IP_SADDR, p->daddr_be);
	lb_store32(ip + LB_IP_DADDR, p->saddr_be);
	lb_store16(ip + LB_IP_CHECK, lb_csum_apply(lb_load16(ip + LB_IP_CHECK), lb_diff16(ip[LB_IP_TTL], 64)));
	ip[LB_IP_TTL] = 64;
	lb_store16(icmp + LB_ICMP_CHECK, lb_csum_apply(lb_load16(icmp + LB_ICMP_CHECK), lb_diff16(LB_ICMP_ECHO, 0)));
	icmp[0] = 0;
}

enum { FL_ANSWER_RESET = 64 }; /* no action of tc: fl_reset_unknown goes on */

/* A frame that no service takes. An announced address answers ping, and refuses at its closed ports. */
lb_global int fl_answer_announced(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	uint8_t *ip = frame.data + LB_AT_IP, *l4 = ip + LB_IP_MIN;
	struct lb_verdict *v = FL_CPU(verdict);
	struct lb_ip p = {.ip = ip};

	if (!config || l4 + LB_UDP_LEN > frame.end || lb_load32(ip + LB_IP_DADDR) == config->tunnel_be ||
	    skb->protocol != LB_ETHERTYPE_IPV4_BE || ip[0] != LB_IP_PLAIN ||
	    lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE))
		return TC_ACT_UNSPEC;
	p.saddr_be = lb_load32(ip + LB_IP_SADDR);
	p.daddr_be = lb_load32(ip + LB_IP_DADDR);
	lb_answer(&p, LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE, 0, LB_REASON_NOT_OURS, LB_REASON_NOT_OURS, v);
	if (v->action != LB_ICMP || !lb_is_own(&(struct lb_env){0}, config, p.daddr_be) ||
	    (skb->pkt_type != FL_PACKET_HOST && !fl_is_cutter(skb->ifindex)))
		return TC_ACT_UNSPEC;
	if (fl_may_be_inner_reply(skb, false, ip[LB_IP_PROTO], l4, frame.end))
		return TC_ACT_UNSPEC;
	if (ip[LB_IP_PROTO] == LB_PROTO_TCP) {
		if (l4 + LB_TCP_MIN > frame.end || lb_may_answer_probe(l4))
			return TC_ACT_UNSPEC;
		return (l4[LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_RST)) == LB_TCP_SYN ? FL_ANSWER_RESET : TC_ACT_UNSPEC;
	}
	if ((ip[LB_IP_PROTO] != LB_PROTO_UDP && (ip[LB_IP_PROTO] != LB_PROTO_ICMP || l4[0] != LB_ICMP_ECHO)) ||
	    !fl_is_routed_inward(skb, config, ip))
		return TC_ACT_UNSPEC;
	if (ip[LB_IP_PROTO] == LB_PROTO_ICMP)
		fl_write_echo_reply(ip, &p);
	else if (fl_skb_icmp(skb, v, 1) != TC_ACT_REDIRECT)
		return TC_ACT_SHOT;
	return fl_skb_to_client(skb, config, p.saddr_be);
}
#endif
