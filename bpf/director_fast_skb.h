/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_FAST_SKB_H
#define FL_BPF_DIRECTOR_FAST_SKB_H
/* The director's fast path at tc. It runs before the stages, because their tail call would cost it a fifth more. */
#include "bpf/director.h"
#include "bpf/skb.h"
#include "lbtables/director/lb_direct_syn.h"

enum { FL_CB_SYN = 1 }; /* in skb->cb, for FL_STAGE_DIRECTOR: this CPU's scratch is ready for lb_direct_syn */

/*
 * fl_skb_checksum with one call, for a plain packet. An open checksum (CHECKSUM_PARTIAL) covers no ports yet. The helper shows
 * which kind it has met, because it moves the two in opposite directions.
 */
static __always_inline void fl_skb_checksum_fast(struct __sk_buff *skb, const struct lb_verdict *v, uint16_t old)
{
	const uint16_t check = lb_csum_apply(old, v->addr_diff);
	uint8_t *field;

	if (v->udp || !v->addr_diff || v->addr_diff == 0xffff) {
		fl_skb_checksum(skb, v);
		return;
	}
	bpf_l4_csum_replace(skb, LB_AT_L4 + LB_TCP_CHECK, 0, v->addr_diff, BPF_F_PSEUDO_HDR);
	field = (uint8_t *)(long)skb->data + LB_AT_L4 + LB_TCP_CHECK;
	if (field + 2 <= (uint8_t *)(long)skb->data_end && lb_load16(field) == check)
		lb_store16(field, lb_csum_apply(check, v->port_diff));
}

/*
 * An action of tc, FL_NOT_DIRECTED or FL_SKB_UNDECIDED. Or FL_DIRECT_OPEN: lb_direct_syn may go on. Inlined, it is a sixth faster.
 */
static __always_inline int fl_direct_fast_skb(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct bpf_redir_neigh next = {.nh_family = 2 /* AF_INET */};
	struct lb_env env = {.segment = skb->gso_size};
	const struct lb_server *server;
	union lb_port_word port;
	struct lb_directed d;
	struct lb_verdict v;
	uint32_t ifindex;
	struct lb_ip p;
	uint16_t check;
	int action;

	if (!config || !director)
		return FL_SKB_UNDECIDED;
	if ((config->flags & (LB_CONFIG_GUARDS_TUNNEL | LB_CONFIG_OUTGOING)) || config->is_watched)
		return FL_SKB_UNDECIDED;
	if (skb->pkt_type != FL_PACKET_HOST || frame.data + LB_AT_IP > frame.end || (frame.data[0] & 1))
		return FL_SKB_UNDECIDED;
	action = lb_direct_fast(&env, config, director, &frame, &d, &server, &port);
	if (action == LB_DIRECT_TO_CLIENT && lb_node_port_stops_datagram(&env, skb, &d.flow.conn))
		return FL_SKB_UNDECIDED;
	if (action == LB_DIRECT_TO_CLIENT) {
		const struct fl_route *route = fl_route_of(skb, &d.flow.conn, lb_longest(env.segment, &frame) - LB_ETH_LEN);

		if (!route)
			return FL_SKB_UNDECIDED;
		ifindex = route->ifindex;
		next.ipv4_nh = route->gateway_be;
	} else if (action == LB_DIRECT_TO_SERVER && server->forward < LB_FORWARD_IPIP) {
		ifindex = server->ifindex;
		next.ipv4_nh = server->gateway_be;
	} else if (action == LB_DIRECT_OPEN) {
		lb_direct_syn_describe(&env, &frame, port.port, &FL_CPU(directed)->d);
		return FL_DIRECT_OPEN;
	} else {
		return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : FL_SKB_UNDECIDED;
	}
	if (!next.ipv4_nh) /* an IPv6 next hop, or LB_HOP_ASKS */
		return FL_SKB_UNDECIDED;
	lb_barrier(); /* as in fl_direct_send_fast */
	p = lb_direct_fast_ip(frame.data + LB_AT_IP, d.flow.conn.word);
	check = lb_load16(frame.data + LB_AT_L4 + LB_TCP_CHECK);
	lb_direct_forward_fast(&env, &p, &d, d.flow.conn.word & LB_CONN_REPLY, 1, &v);
	if (v.l4_check)
		fl_skb_checksum_fast(skb, &v, check);
	return (int)bpf_redirect_neigh(ifindex, &next, sizeof(next), 0);
}
#endif
