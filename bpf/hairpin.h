/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_HAIRPIN_H
#define FL_BPF_HAIRPIN_H
/*
 * tc ingress on the loopback interface, while a UDP port or one with LB_POOL_NEEDS_FLOWS is published (lb_hairpin.h).
 *
 *   request:  lo --translate--> flcut0 ===> flcut1 --> the entry path
 *   reply:    the reply path --> lo --translate--> the socket, or by the kernel's routes to a task
 */
#include "bpf/director_local.h"
#include "lbtables/frontend/lb_hairpin.h"

lb_inline struct lb_hairpin *lb_env_hairpin(struct lb_env *env, uint32_t slot)
{
	(void)env;
	return FL_LOOKUP(fl_hairpins, slot);
}

lb_inline bool lb_env_directs(struct lb_env *env)
{
	(void)env;
	return fl_directs;
}

/* UDP or TCP, or an ICMP error about it. */
static __always_inline bool fl_hairpin_parse(struct __sk_buff *skb, struct lb_ip *p)
{
	const struct lb_frame frame = fl_skb_pulled(skb);

	return lb_parse_ip(p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) == LB_PARSED_OK &&
	       lb_parse_l4(p, frame.end) == LB_PARSED_OK;
}

/* Translates by fl_cpu.directed. */
lb_global int fl_hairpin_write(struct __sk_buff *skb)
{
	struct fl_directed *s = FL_CPU(directed);
	struct lb_verdict v;
	struct lb_ip p;

	/* A clone shares its bytes, with a packet capture for example. */
	if (bpf_skb_pull_data(skb, 0) || !fl_hairpin_parse(skb, &p))
		return -1;
	lb_direct_write(&p, &s->d, 0, &v);
	if (!(s->d.flow.conn.word & LB_CONN_REPLY) && p.proto == LB_PROTO_UDP)
		lb_hairpin_clear_df(p.ip, (uint16_t)bpf_get_prandom_u32());
	fl_skb_checksum(skb, &v);
	return 0;
}

/* 1: the frame is a reply, and fl_cpu.directed has its translation. direct: it came from a backend without the tunnel. */
lb_global int fl_hairpin_is_reply(struct __sk_buff *skb, uint32_t direct)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};
	struct lb_ip p;

	if (!config || !fl_hairpin_parse(skb, &p))
		return 0;
	if (p.proto == LB_PROTO_TCP && !(fl_directs && lb_hairpin_takes_tcp(&env, p.saddr_be, p.sport_be, false)))
		return 0;
	if (direct && !p.fragment_later &&
	    (lb_is_loopback(p.saddr_be) || !(lb_port_read(&env, lb_port_index(p.sport_be, true), p.saddr_be).flags & LB_PORT_DSR)))
		return 0;
	return lb_hairpin_reply(&env, config, &p, &s->d);
}

/* For a frame that another interface's program would leave to the kernel. */
static __always_inline bool fl_hairpin_returns(struct __sk_buff *skb, const struct lb_config *config, bool direct)
{
	const struct lb_frame frame = fl_skb_pulled(skb);

	return frame.data + LB_AT_L4 <= frame.end && frame.data[LB_AT_IP + LB_IP_PROTO] != LB_PROTO_TCP &&
	       lb_load32(frame.data + LB_AT_IP + LB_IP_DADDR) == config->tunnel_be &&
	       lb_load16(frame.data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE && fl_hairpin_is_reply(skb, direct);
}

/* Would the node route a client's packet to a stand-in, and so make it its own? */
static __always_inline bool fl_hairpin_is_forged(struct __sk_buff *skb, const struct lb_config *config)
{
	const struct lb_frame frame = fl_skb_pulled(skb);

	return frame.data + LB_AT_L4 <= frame.end && lb_is_stand_in(lb_load32(frame.data + LB_AT_IP + LB_IP_DADDR)) &&
	       lb_load16(frame.data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE &&
	       (fl_knows_tasks || skb->ifindex == config->uplink_ifindex);
}

static __always_inline bool fl_has_receiver(struct __sk_buff *skb, uint64_t addrs, uint32_t ports, uint32_t proto)
{
	struct bpf_sock_tuple tuple = {
	    .ipv4 = {(uint32_t)addrs, (uint32_t)(addrs >> 32), (uint16_t)ports, (uint16_t)(ports >> 16)}};
	struct bpf_sock *sk = proto == LB_PROTO_TCP ? bpf_sk_lookup_tcp(skb, &tuple, sizeof(tuple.ipv4), BPF_F_CURRENT_NETNS, 0)
						    : bpf_sk_lookup_udp(skb, &tuple, sizeof(tuple.ipv4), BPF_F_CURRENT_NETNS, 0);

	if (!sk)
		return false;
	bpf_sk_release(sk);
	return true;
}

/* enum lb_hairpin_verdict. With LB_HAIRPIN_TAKE, fl_cpu.directed has the translation. */
lb_global int fl_hairpin_request(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};
	struct lb_ip p;
	uint32_t slot;

	if (!config || !fl_hairpin_parse(skb, &p) || p.icmp)
		return LB_HAIRPIN_LEAVE;
	if (fl_directs && lb_hairpin_is_placed(&p))
		return LB_HAIRPIN_LEAVE;
	if (p.proto == LB_PROTO_TCP && !(fl_directs && lb_hairpin_takes_tcp(&env, p.daddr_be, p.dport_be, lb_is_opening(&p))))
		return LB_HAIRPIN_LEAVE;
	if (p.fragment_later) {
		slot = lb_hairpin_find_fragment(&env, &p, LB_SIDE_HAIRPIN);
	} else {
		const int verdict =
		    lb_hairpin_admit(&env, p.saddr_be, p.daddr_be, p.dport_be,
				     (fl_directs ? LB_HAIRPIN_DIRECTS : 0U) | (p.proto == LB_PROTO_TCP ? LB_HAIRPIN_TCP : 0U));

		if (verdict != LB_HAIRPIN_TAKE)
			return verdict;
		if (lb_is_loopback(p.daddr_be) && fl_has_receiver(skb, p.addrs, lb_ports_of(&p), p.proto))
			return LB_HAIRPIN_LEAVE;
		/* Any segment may add one while the service has its key, so that a connection without a flow gets its reset. */
		slot = lb_hairpin_slot(&env, p.addrs, lb_ports_of(&p),
				       p.proto != LB_PROTO_TCP ||
					   (fl_directs && lb_hairpin_takes_tcp(&env, p.daddr_be, p.dport_be, true)));
	}
	return lb_hairpin_request(&env, config, &p, slot, &s->d) ? LB_HAIRPIN_TAKE : LB_HAIRPIN_LEAVE;
}

static __always_inline int fl_hairpin_deliver(struct __sk_buff *skb)
{
	const struct fl_directed *s = FL_CPU(directed);

	if (fl_hairpin_write(skb))
		return TC_ACT_SHOT;
	/* The frame's route says "local". A second arrival drops it, so that the kernel can route the reply to a task. */
	return lb_is_stand_in((uint32_t)s->d.flow.conn.to_addrs) ? (int)bpf_redirect(skb->ifindex, BPF_F_INGRESS) : TC_ACT_UNSPEC;
}

static __always_inline int fl_hairpin_enter(struct __sk_buff *skb)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);

	if (!cutter || !cutter->out || fl_hairpin_write(skb))
		return TC_ACT_SHOT;
	lb_env_count(&(struct lb_env){0}, LB_REASON_HAIRPIN);
	skb->mark = FL_CUT | FL_CUT_HAIRPIN;
	return (int)bpf_redirect(cutter->out, 0);
}

static __always_inline bool fl_has_published_port(const struct lb_frame *frame)
{
	struct lb_env env = {0};

	return fl_directs && frame->data + LB_AT_L4 + 4 <= frame->end &&
	       (lb_port_word(&env, lb_port_index(lb_load16(frame->data + LB_AT_L4 + LB_L4_SPORT), false)) ||
		lb_port_word(&env, lb_port_index(lb_load16(frame->data + LB_AT_L4 + LB_L4_DPORT), false)));
}

/* A server on the node answers from a port of its own. */
static __always_inline bool fl_may_be_for_slot(const struct lb_frame *frame)
{
	return fl_directs && frame->data + LB_AT_L4 + 4 <= frame->end &&
	       (uint32_t)lb_swap16(lb_load16(frame->data + LB_AT_L4 + LB_L4_DPORT)) - LB_HAIRPIN_PORT_FIRST < LB_HAIRPIN_SLOTS;
}

SEC("tc")
int fl_loopback(struct __sk_buff *skb)
{
	const struct lb_config *config;
	struct lb_frame frame = fl_skb_pulled(skb);
	uint32_t daddr_be;
	int verdict;

	if (skb->protocol != LB_ETHERTYPE_IPV4_BE || frame.data + LB_AT_L4 > frame.end)
		return TC_ACT_UNSPEC;
	daddr_be = lb_load32(frame.data + LB_AT_IP + LB_IP_DADDR);
	/* A packet that is left for a stand-in would be routed here again. */
	if (frame.data[LB_AT_IP + LB_IP_PROTO] == LB_PROTO_TCP && !fl_has_published_port(&frame) && !fl_may_be_for_slot(&frame))
		return lb_is_stand_in(daddr_be) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
	config = FL_LOOKUP(fl_config, 0);
	if (!config || lb_is_stand_in(lb_load32(frame.data + LB_AT_IP + LB_IP_SADDR)))
		return lb_is_stand_in(daddr_be) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
	fl_skb_frame(skb, &frame);
	if (daddr_be == config->tunnel_be) {
		/* The reply of a server on the node itself gets its frontend's address first. */
		if (fl_directs && fl_translate_local(skb, LB_ETH_LEN, false) == TC_ACT_STOLEN)
			return TC_ACT_STOLEN;
		if (fl_hairpin_is_reply(skb, 0))
			return fl_hairpin_deliver(skb);
	}
	verdict = fl_hairpin_request(skb);
	if (verdict == LB_HAIRPIN_TAKE)
		return fl_hairpin_enter(skb);
	if (verdict == LB_HAIRPIN_DENY)
		lb_env_count(&(struct lb_env){0}, LB_REASON_DROP_ACCESS);
	return lb_is_stand_in(daddr_be) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}
#endif
