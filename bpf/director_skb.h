/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_SKB_H
#define FL_BPF_DIRECTOR_SKB_H
/* The director at tc: every verdict, on every interface. The kernel resolves next hops. */
#include "bpf/ipv6/calls.h"

enum { FL_CB_PICKED = 1 }; /* in skb->cb, for FL_IPV6_DIRECTOR: lb_direct_picked */

static __always_inline int fl_direct_redirect(struct __sk_buff *skb, uint32_t ifindex, uint32_t hop_be)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct bpf_redir_neigh next = {.nh_family = 2 /* AF_INET */, .ipv4_nh = hop_be};

	if (!config)
		return TC_ACT_SHOT;
	if ((config->flags & LB_CONFIG_IPSEC) && (!fl_ipsec_parse(skb, LB_OUTBOUND) || fl_ipsec_covers()))
		return fl_ipsec_drop();
	return (int)bpf_redirect_neigh(ifindex, &next, sizeof(next), 0);
}

/* After lb_direct_write. */
__noinline int fl_skb_to_server(struct __sk_buff *skb)
{
	const struct fl_directed *s = FL_CPU(directed);
	const struct lb_server *server = FL_LOOKUP(fl_servers, lb_conn_server(s->d.flow.conn.word));
	uint32_t headers;
	uint8_t *data;

	if (!server)
		return TC_ACT_SHOT;
	headers = s->d.flow.conn.word & LB_CONN_ONE_WAY ? lb_tunnel_length(server->forward) : 0;
	if (headers) {
		if (bpf_skb_adjust_room(skb, (int32_t)headers, BPF_ADJ_ROOM_MAC,
					BPF_F_ADJ_ROOM_FIXED_GSO | BPF_F_ADJ_ROOM_ENCAP_L3_IPV4 |
					    (headers == LB_GUE_LEN ? BPF_F_ADJ_ROOM_ENCAP_L4_UDP : 0)))
			return TC_ACT_SHOT;
		data = (uint8_t *)(long)skb->data;
		if (data + LB_AT_IP + LB_GUE_LEN > (uint8_t *)(long)skb->data_end)
			return TC_ACT_SHOT;
		lb_direct_write_tunnel(data + LB_AT_IP, &s->d, server, headers);
		if (headers == LB_GUE_LEN)
			lb_direct_write_gue(data + LB_AT_L4, &s->d, server);
	}
	return fl_direct_redirect(skb, server->ifindex, server->gateway_be);
}

/* The same for a reply, whose route fl_direct_fib has found. */
__noinline int fl_skb_to_server_client(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);

	if (!config)
		return TC_ACT_SHOT;
	return fl_direct_is_for_node(config, s) ? fl_skb_to_loopback(skb) : fl_direct_redirect(skb, s->fib.ifindex, s->fib.ipv4_dst);
}

static __always_inline int fl_skb_to_node(struct __sk_buff *skb)
{
	if (skb->cb[FL_CB_HAIRPIN])
		return fl_skb_to_loopback(skb);
	return skb->pkt_type != FL_PACKET_HOST && bpf_skb_change_type(skb, FL_PACKET_HOST) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}

/* LB_DIRECT_ICMP or LB_DIRECT_RESET. By route, because the frame may have come through the cutter. */
__noinline int fl_skb_direct_answer(struct __sk_buff *skb, uint32_t action)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_verdict v;
	struct lb_ip p;

	if (!config || lb_parse_ip(&p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) != LB_PARSED_OK ||
	    lb_parse_l4(&p, frame.end) != LB_PARSED_OK)
		return TC_ACT_SHOT;
	if (action == LB_DIRECT_ICMP) {
		lb_direct_answer(&p, &s->d, &v);
		lb_director_count(&(struct lb_env){0}, v.reason);
		if (v.action != LB_ICMP || fl_skb_icmp(skb, &v, 1) != TC_ACT_REDIRECT)
			return TC_ACT_SHOT;
	} else {
		lb_director_count(&(struct lb_env){0}, s->d.reason);
		if (!lb_direct_may_reset(&frame, &p))
			return TC_ACT_SHOT;
		lb_write_reset(frame.data, &p);
		if (bpf_skb_change_tail(skb, LB_RESET_FRAME, 0))
			return TC_ACT_SHOT;
	}
	return fl_skb_to_client(skb, config, p.saddr_be);
}

/* Decides, and translates a packet that goes on. opened and the result: as for lb_direct_find. */
__noinline int fl_skb_direct_decide(struct __sk_buff *skb, int opened)
{
	const bool addressed = skb->pkt_type == FL_PACKET_HOST || fl_is_cutter(skb->ifindex);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {.segment = skb->gso_size, .hairpin = skb->cb[FL_CB_HAIRPIN]};
	struct lb_verdict v;
	struct lb_ip p;
	int action;

	if (!config || !director)
		return LB_DIRECT_SKIP;
	action = lb_direct_find(&env, config, director, &frame, addressed, &p, &s->d, opened);
	if (action == LB_DIRECT_TO_CLIENT && !fl_direct_is_for_node(config, s)) {
		const long found = fl_direct_fib(skb, config, s, env.segment ? lb_longest(env.segment, &frame) - LB_ETH_LEN : p.total);

		if (found == BPF_FIB_LKUP_RET_FRAG_NEEDED)
			action = lb_direct_fit(&env, &s->d, &frame, &p, s->fib.mtu_result, LB_DIRECT_DROP);
		else if (found != BPF_FIB_LKUP_RET_SUCCESS && found != BPF_FIB_LKUP_RET_NO_NEIGH)
			action = lb_direct_drop(&s->d, LB_REASON_DROP_SERVER_ROUTE);
	}
	if (action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT && action != LB_DIRECT_TO_NODE)
		return action;
	lb_direct_count(&env, &s->d, p.total, action == LB_DIRECT_TO_CLIENT);
	lb_direct_write(&p, &s->d, action != LB_DIRECT_TO_NODE, &v);
	fl_skb_checksum(skb, &v);
	return action;
}

/* An IPv4 frame that is not forwarded. */
static __always_inline int fl_skb_direct_refuse(struct __sk_buff *skb, int action)
{
	const struct fl_directed *s = FL_CPU(directed);

	if (action == LB_DIRECT_ICMP || action == LB_DIRECT_RESET)
		return fl_skb_direct_answer(skb, (uint32_t)action);
	if (!fl_is_cutter(skb->ifindex))
		lb_director_count(&(struct lb_env){0}, s->d.reason);
	return action == LB_DIRECT_CUT ? fl_cut(skb, s->d.icmp_mtu) : TC_ACT_SHOT;
}

/* For an IPv6 frame. It returns on a node without IPv6 frontends. */
static __always_inline int fl_skb_call_uplink6(struct __sk_buff *skb)
{
	if (fl_directs)
		fl_skb_call_ipv6(skb, FL_IPV6_DIRECTOR);
	return fl_skb_call_ipv6(skb, FL_IPV6_UPLINK);
}

static __always_inline int fl_skb_hand_over(struct __sk_buff *skb)
{
	const struct fl_directed *s = FL_CPU(directed);

	skb->cb[FL_CB_PICKED] = lb_direct_picked(&s->d);
	return fl_skb_call_ipv6(skb, FL_IPV6_DIRECTOR);
}

/* An action of tc, or FL_NOT_DIRECTED. The frame's headers have been pulled. For a program's main function. */
static __always_inline int fl_skb_direct(struct __sk_buff *skb, const struct lb_config *config)
{
	int action = fl_skb_direct_decide(skb, LB_DIRECT_SKIP);

	if (action == LB_DIRECT_OPEN)
		action = fl_skb_direct_decide(skb, lb_open(&(struct lb_env){.hairpin = skb->cb[FL_CB_HAIRPIN]}, &FL_CPU(directed)->d));
	if (action == LB_DIRECT_SKIP || action == LB_DIRECT_LEAVE)
		return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : TC_ACT_UNSPEC;
	if (action == LB_DIRECT_IPV6)
		return fl_skb_hand_over(skb);
	if (config->sample_mask)
		fl_direct_sample((uint32_t)action, skb->len);
	switch (action) {
	case LB_DIRECT_TO_SERVER:
		return fl_skb_to_server(skb);
	case LB_DIRECT_TO_CLIENT:
		return fl_skb_to_server_client(skb);
	case LB_DIRECT_TO_NODE:
		return fl_skb_to_node(skb);
	default:
		return fl_skb_direct_refuse(skb, action);
	}
}
#endif
