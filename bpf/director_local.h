/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_LOCAL_H
#define FL_BPF_DIRECTOR_LOCAL_H
/* The replies of servers that are programs of the node itself. */
#include "bpf/calls.h"
#include "bpf/director_skb.h"
#include "bpf/skb.h"

/* at: where the IP header is. opened and the result: as for lb_direct_local_reply. */
lb_global int fl_local_find(struct __sk_buff *skb, uint32_t at, uint32_t forwarded, int opened)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};
	struct lb_frame frame;
	struct lb_verdict v;
	struct lb_ip p = {0};
	int action;

	if (!director)
		return LB_DIRECT_SKIP;
	at = (uint32_t)lb_bounded(at, LB_ETH_LEN);
	fl_skb_frame(skb, &frame);
	action = lb_direct_local_reply(&env, director, &frame, at, forwarded, &p, &s->d, opened);
	if (action != LB_DIRECT_TO_CLIENT)
		return action;
	if (fl_is_watched())
		fl_watch_arrival(skb, LB_DIRECT_TO_CLIENT, at);
	lb_direct_forward(&env, &p, &s->d, true, 0, &v);
	if (v.l4_check)
		v.l4_check = (uint16_t)(v.l4_check + at - LB_ETH_LEN);
	fl_skb_checksum(skb, &v);
	fl_skb_depart(skb, TC_ACT_UNSPEC);
	return action;
}

static __always_inline int fl_translate_local(struct __sk_buff *skb, uint32_t at, bool forwarded)
{
	int action;

	if (skb->protocol != LB_ETHERTYPE_IPV4_BE)
		return TC_ACT_UNSPEC;
	action = fl_local_find(skb, at, forwarded, LB_DIRECT_SKIP);
	if (action == LB_DIRECT_TRACK)
		action = fl_local_find(skb, at, forwarded, fl_skb_track_local(skb));
	return fl_skb_local_verdict(action);
}

/* For an empty slot. A client would answer an untranslated reply with a reset. */
static __always_inline bool fl_may_be_local_reply6(struct __sk_buff *skb, uint32_t at)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct lb_conn reply = {0};
	uint8_t next;

	return director && !skb->ingress_ifindex && !bpf_skb_load_bytes(skb, at + LB_IP6_NEXT, &next, sizeof(next)) &&
	       (next == LB_PROTO_TCP || next == LB_PROTO_UDP) &&
	       !bpf_skb_load_bytes(skb, at + LB_IP6_LEN, &reply.ports, sizeof(reply.ports)) &&
	       lb_server_filter_has(director, lb_server_filter_bit(&reply));
}

static __always_inline int fl_local_any(struct __sk_buff *skb, uint32_t at)
{
	if (skb->protocol != LB_ETHERTYPE_IPV6_BE)
		return fl_translate_local(skb, at, skb->ingress_ifindex);
	skb->cb[0] = at ? 0 : FL_CB_BARE;
	bpf_tail_call(skb, &fl_ipv6_tc, FL_IPV6_DIRECTOR_LOCAL);
	return fl_is_filled(FL_IPV6_DIRECTOR_LOCAL) && fl_may_be_local_reply6(skb, at) ? fl_drop_uncalled() : TC_ACT_UNSPEC;
}

/* tc egress, while a server is a program of the node itself: translates its replies. */
SEC("tc")
int fl_local(struct __sk_buff *skb)
{
	return fl_local_any(skb, LB_ETH_LEN);
}

SEC("tc")
int fl_local_raw(struct __sk_buff *skb)
{
	return fl_local_any(skb, 0);
}
#endif
