/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_STAGES_H
#define FL_BPF_STAGES_H
/*
 * tc decides on a frame from the network in stages, which are programs with a budget of their own:
 *
 *   fl_uplink_skb, fl_uplink_raw --> fl_direct_skb (with servers) --> fl_mesh_skb --> fl_overlay_in
 *                                                                 `-> fl_pass_skb, in its place on a lone node of servers
 *
 * A stage gets an IPv4 frame or one of no IP, with its headers pulled and with skb->cb[0] and skb->cb[FL_CB_HAIRPIN] set.
 */
#include "bpf/calls.h"
#include "bpf/director.h"
#include "bpf/skb.h"
#include "lbtables/frontend/lb_socket.h"

static __always_inline bool fl_is_reply_of_server(struct lb_env *env, const struct lb_ip *p)
{
	struct lb_directed *d = &FL_CPU(directed)->d;

	lb_direct_key(d, p, p->addrs, LB_CONN_REPLY);
	return lb_conn_find(env, &d->flow);
}

/* The kernel empties an array that has lost its pin. It would then reset the connections whose packets it gets. */
lb_global int fl_lacks_stage(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {0};
	struct lb_ip p;

	if (!config || frame.data + LB_AT_L4 > frame.end || lb_load16(frame.data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV4_BE)
		return TC_ACT_UNSPEC;
	if (lb_parse_ip(&p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) != LB_PARSED_OK)
		return TC_ACT_UNSPEC;
	if (lb_parse_l4(&p, frame.end) != LB_PARSED_OK || p.fragment_later)
		return TC_ACT_UNSPEC;
	/* The stages would take the tunnel's frames, the node's own clients, requests to a published port, and servers' replies. */
	if (lb_is_tunnelled(config, &frame) || lb_is_stand_in(p.daddr_be) || skb->cb[FL_CB_HAIRPIN] ||
	    (lb_is_own(&env, config, p.daddr_be) &&
	     lb_port_read(&env, lb_port_index(p.dport_be, p.proto == LB_PROTO_UDP), p.daddr_be).ring) ||
	    (fl_directs && fl_is_reply_of_server(&env, &p)))
		return fl_drop_uncalled();
	return TC_ACT_UNSPEC;
}

/* For a program's main function. */
static __always_inline int fl_call_stage(struct __sk_buff *skb, enum fl_stage stage)
{
	bpf_tail_call(skb, &fl_stages, stage);
	return fl_lacks_stage(skb);
}
#endif
