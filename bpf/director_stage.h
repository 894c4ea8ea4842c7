/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_STAGE_H
#define FL_BPF_DIRECTOR_STAGE_H
/* The director at tc: every verdict, on every interface. */
#include "bpf/director_fast_skb.h"
#include "bpf/director_skb.h"
#include "bpf/stages.h"

/* After lb_direct_write. */
lb_global int fl_skb_to_server(struct __sk_buff *skb)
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
	return fl_direct_redirect(skb);
}

/* Does the director carry this action out? */
static __always_inline bool fl_is_verdict(int action)
{
	return action != LB_DIRECT_SKIP && action != LB_DIRECT_LEAVE && action != LB_DIRECT_IPV6 && !lb_direct_is_undecided(action);
}

/* Decides, and translates a packet that goes on. opened and the result: as for lb_direct_find. */
lb_global int fl_skb_direct_decide(struct __sk_buff *skb, int opened)
{
	const bool addressed = skb->pkt_type == FL_PACKET_HOST || fl_is_cutter(skb->ifindex);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {.segment = skb->gso_size, .hairpin = skb->cb[FL_CB_HAIRPIN], .ifindex = skb->ifindex};
	struct lb_verdict v;
	struct lb_ip p = {0};
	int action;

	if (!config || !director)
		return LB_DIRECT_SKIP;
	action = lb_direct_find(&env, config, director, &frame, addressed, &p, &s->d, opened);
	if (action == LB_DIRECT_TO_SERVER || (action == LB_DIRECT_TO_CLIENT && !fl_direct_is_for_node(config, s))) {
		const int found = fl_skb_direct_route(skb, env.segment ? lb_longest(env.segment, &frame) - LB_ETH_LEN : p.total);

		if (found == BPF_FIB_LKUP_RET_FRAG_NEEDED)
			action = lb_direct_fit(&env, &s->d, &frame, &p, s->fib.mtu_result, LB_DIRECT_DROP);
		else if (found != BPF_FIB_LKUP_RET_SUCCESS && found != BPF_FIB_LKUP_RET_NO_NEIGH)
			action = lb_direct_drop(&s->d, LB_REASON_DROP_SERVER_ROUTE);
	}
	if (config->is_watched && fl_is_verdict(action))
		fl_watch_arrival(skb, (uint32_t)action, LB_ETH_LEN);
	if (action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT && action != LB_DIRECT_TO_NODE)
		return action;
	lb_direct_forward(&env, &p, &s->d, action == LB_DIRECT_TO_CLIENT, action != LB_DIRECT_TO_NODE, &v);
	fl_skb_checksum(skb, &v);
	return action;
}

/* Returns an action of tc. */
static __always_inline int fl_skb_direct_act(struct __sk_buff *skb, int action)
{
	switch (action) {
	case LB_DIRECT_TO_SERVER:
		return fl_skb_to_server(skb);
	case LB_DIRECT_TO_CLIENT:
		return fl_skb_to_server_client(skb);
	case LB_DIRECT_TO_NODE:
		return fl_skb_to_node(skb);
	case LB_DIRECT_RELAY:
		return fl_skb_relay(skb);
	default:
		return fl_skb_direct_refuse(skb, action);
	}
}

SEC("tc")
int fl_direct_skb(struct __sk_buff *skb)
{
	struct lb_env env = {.hairpin = skb->cb[FL_CB_HAIRPIN], .ifindex = skb->ifindex};
	int action = LB_DIRECT_SKIP, opened = LB_DIRECT_UNDECIDED;

	if (skb->cb[FL_CB_SYN])
		opened = lb_direct_syn(&env, skb, &FL_CPU(directed)->d);
	if (opened == LB_DIRECT_UNDECIDED) {
		action = fl_skb_direct_decide(skb, LB_DIRECT_SKIP);
		if (lb_direct_is_undecided(action))
			opened = lb_direct_decide(&env, skb, &FL_CPU(directed)->d, action);
	}
	if (opened != LB_DIRECT_UNDECIDED)
		action = fl_skb_direct_decide(skb, opened == LB_DIRECT_EDIT ? fl_skb_edit(skb) : opened);
	if (action == LB_DIRECT_SKIP)
		return fl_call_stage(skb, FL_STAGE_MESH);
	if (action == LB_DIRECT_IPV6) {
		skb->cb[FL_CB_PICKED] = lb_direct_picked(&FL_CPU(directed)->d);
		return fl_skb_call_ipv6(skb, FL_IPV6_DIRECTOR);
	}
	return action == LB_DIRECT_LEAVE ? TC_ACT_UNSPEC : fl_skb_depart(skb, fl_skb_direct_act(skb, action));
}
#endif
