/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_UPLINK_SKB_H
#define FL_BPF_IPV6_UPLINK_SKB_H
/* As bpf/uplink_skb.h, for IPv6 clients. The caller has checked where a tunnelled frame comes from. */
#include "bpf/calls.h"
#include "bpf/handover.h"
#include "bpf/inner.h"
#include "bpf/ipv6/not_ours.h"
#include "bpf/ipv6/skb.h"

/* The SYN-ACK takes the SYN's place, inside the tunnel's header if there is one (bpf/cookie_skb.h). */
lb_global int fl_skb_cookie_write6(struct __sk_buff *skb, uint32_t strip)
{
	struct lb_packet6 *p6 = FL_CPU(packet6);
	const uint64_t length = lb_syn_within(p6->front.length, LB_IP6_LEN, sizeof(p6->front.bytes));
	const uint32_t at = LB_ETH_LEN + strip;

	if (!length || bpf_skb_store_bytes(skb, at, p6->front.bytes, (uint32_t)length, BPF_F_RECOMPUTE_CSUM))
		return 0;
	if (skb->len > at + length)
		bpf_skb_change_tail(skb, at + (uint32_t)length, 0);
	return 1;
}

static __always_inline int fl_skb_cookie6(struct __sk_buff *skb, const struct lb_config *config, const struct lb_verdict *v,
					  union lb_backend *outer)
{
	if (!fl_skb_cookie_write6(skb, v->strip))
		return TC_ACT_SHOT;
	fl_skb_checksum(skb, v);
	if (!v->vtep_be)
		return v->strip && !fl_skb_strip(skb) ? TC_ACT_SHOT : fl_skb_to_client6(skb);
	lb_make_return(outer, config, v, skb->len - LB_OUTER_LEN);
	return fl_skb_tunnel6(skb, config, outer, true);
}

/* No task has the segment's connection. The node's kernel would reset it only at an address that it owns, so tc does,
 * unless the connection is the node's own. */
lb_global int fl_reset_unknown6(struct __sk_buff *skb)
{
	const int state = fl_node_socket6(skb);
	struct lb_env env = {0};

	if (state != BPF_TCP_CLOSE && state != BPF_TCP_LISTEN)
		return TC_ACT_UNSPEC;
	return lb_make_reset6(&env, skb, LB_ETH_LEN) && fl_skb_put_front(skb) ? fl_skb_to_client6(skb) : TC_ACT_SHOT;
}

/* As fl_answer_announced. The kernel answers at an address that it has too, and forwards no packet to that. */
lb_global int fl_answer_announced6(struct __sk_buff *skb)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	const struct lb_address6 *address = lb_env_address6(&(struct lb_env){0}, lb_handle_id(p6->handle_be));
	const struct lb_frame frame = fl_skb_pulled(skb);
	uint8_t *ip = frame.data + LB_AT_IP, *l4 = ip + LB_IP6_LEN;
	int found;

	if (!p6->valid || !p6->own || !address || !(address->flags & LB_ADDRESS6_ANNOUNCED) || p6->header != LB_IP6_LEN ||
	    l4 + LB_UDP_LEN > frame.end || !p6->client.half[0] || ip[LB_IP6_SADDR] == 0xff)
		return TC_ACT_UNSPEC;
	if (skb->pkt_type != FL_PACKET_HOST && !fl_is_cutter(skb->ifindex))
		return TC_ACT_UNSPEC;
	if (fl_may_be_inner_reply(skb, true, p6->proto, l4, frame.end))
		return TC_ACT_UNSPEC;
	found = fl_lookup_route6(skb, p6->client, p6->frontend);
	if (found == BPF_FIB_LKUP_RET_NOT_FWDED || found == BPF_FIB_LKUP_RET_FWD_DISABLED)
		return TC_ACT_UNSPEC;
	if (p6->proto == LB_PROTO_TCP) {
		if (l4 + LB_TCP_MIN > frame.end || lb_may_answer_probe(l4))
			return TC_ACT_UNSPEC;
		return l4[LB_TCP_FLAGS] & LB_TCP_SYN ? fl_reset_unknown6(skb) : TC_ACT_UNSPEC;
	}
	if (p6->proto == LB_PROTO_UDP)
		return fl_skb_icmp6(skb, lb_icmp6_kind(LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE), 0, true);
	if (p6->proto != LB_PROTO_ICMP6 || l4[0] != LB_ICMP6_ECHO)
		return TC_ACT_UNSPEC;
	lb_addr6_store(ip + LB_IP6_SADDR, p6->frontend);
	lb_addr6_store(ip + LB_IP6_DADDR, p6->client);
	ip[LB_IP6_HOPS] = 64;
	lb_store16(l4 + LB_ICMP_CHECK, lb_csum_apply(lb_load16(l4 + LB_ICMP_CHECK), lb_diff16(LB_ICMP6_ECHO, LB_ICMP6_ECHO_REPLY)));
	l4[0] = LB_ICMP6_ECHO_REPLY;
	return fl_skb_to_client6(skb);
}

/* Carries out this CPU's verdict, as fl_skb_act. */
lb_global int fl_skb_act6(struct __sk_buff *skb, uint32_t tunnelled)
{
	const struct lb_verdict *stored = FL_CPU(verdict);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	union lb_backend *outer = FL_CPU(outer);
	struct lb_verdict v;

	if (!config || stored->reason == LB_REASON_NOT_OURS)
		return TC_ACT_UNSPEC;
	v = *stored;
	/* XDP has counted what the decision leaves to the kernel. */
	if (v.action != LB_PASS || config->flags & (LB_CONFIG_TC_ALONE | LB_CONFIG_NEEDS_KERNEL) ||
	    skb->ifindex != config->uplink_ifindex) {
		fl_count6(skb, config, &v, LB_HOOK_UPLINK);
		if (!(config->flags & LB_CONFIG_TC_ALONE))
			fl_count_beside_xdp(skb, config, &v);
	}
	if (v.action == LB_DROP)
		return TC_ACT_SHOT;
	if (v.action == LB_SYN_ACK)
		return fl_skb_cookie6(skb, config, &v, outer);
	if (v.action == LB_ENCAP || v.action == LB_REENCAP) {
		v = fl_with_template(stored);
		if (!v.template)
			return TC_ACT_SHOT;
		lb_write_outer((uint8_t *)outer, &v, v.action == LB_REENCAP ? skb->len - LB_OUTER_LEN : skb->len);
		return fl_skb_tunnel6(skb, config, outer, v.action == LB_REENCAP);
	}
	if (v.strip && !fl_skb_strip(skb))
		return TC_ACT_SHOT;
	switch (v.action) {
	case LB_DELIVER:
	case LB_DELIVER_TRANSLATED:
		fl_skb_checksum6(skb, &v);
		return fl_skb_deliver6(skb, v.action == LB_DELIVER ? v.task : v.task | LB_TASK_TRANSLATED);
	case LB_RETURN:
		return fl_skb_to_client6(skb);
	case LB_ICMP:
		/* A tunnelled packet's Ethernet source is another node, and a link without Ethernet has none. */
		return fl_skb_icmp6(skb, lb_icmp6_kind(v.icmp_type, v.icmp_code), v.icmp_mtu,
				    skb->cb[0] | tunnelled | (config->flags & LB_CONFIG_IPSEC));
	default:
		if (v.reason == LB_REASON_SEARCH_UNKNOWN)
			return fl_reset_unknown6(skb);
		return v.reason == LB_REASON_IPV6 && fl_is_early6(skb) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
	}
}

/* These three write this CPU's verdict. The first two return whether it is LB_MISS. */
static __always_inline int fl_uplink6_begin(struct __sk_buff *skb, bool tunnelled)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_skb_pulled(skb);

	if (!config)
		return 0;
	lb_uplink6_begin(&(struct lb_env){.segment = skb->gso_size}, config, &frame, tunnelled, v);
	return v->action == LB_MISS;
}

lb_global int fl_uplink6_entry(struct __sk_buff *skb)
{
	return fl_uplink6_begin(skb, false);
}

lb_global int fl_uplink6_tunnel(struct __sk_buff *skb)
{
	return fl_uplink6_begin(skb, true);
}

lb_global int fl_uplink6_missed(struct __sk_buff *skb)
{
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_skb_pulled(skb);

	lb_uplink_end(&(struct lb_env){.segment = skb->gso_size}, &frame, v);
	return 0;
}

static __always_inline int fl_uplink6_decide(struct __sk_buff *skb, const struct lb_config *config, bool tunnelled)
{
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {0};
	int action;

	lb_uplink6_parse(&env, skb, &frame, tunnelled);
	if (fl_needs_order6(tunnelled) &&
	    (action = fl_reorder6(skb, tunnelled ? LB_SIDE_ORDER_TUNNEL : LB_SIDE_ORDER)) != FL_IN_ORDER)
		return action;
	if (config->flags & LB_CONFIG_OUTGOING && !tunnelled && fl_answers_outgoing6(skb))
		return TC_ACT_UNSPEC;
	if (tunnelled ? fl_uplink6_tunnel(skb) : fl_uplink6_entry(skb)) {
		lb_arrive(&env, skb);
		fl_uplink6_missed(skb);
	}
	action = fl_skb_act6(skb, tunnelled);
	return action == TC_ACT_UNSPEC && !tunnelled ? fl_answer_announced6(skb) : action;
}

SEC("tc")
int fl_uplink6_skb(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const bool tunnelled = skb->protocol != LB_ETHERTYPE_IPV6_BE;
	struct lb_frame frame;
	uint32_t task;

	if (!config || (skb->cb[0] == FL_CB_BARE && !fl_skb_add_ethernet6(skb)))
		return TC_ACT_UNSPEC;
	skb->cb[FL_CB_HAIRPIN] = 0;
	fl_skb_frame(skb, &frame);
	task = tunnelled ? fl_mark_read(&frame, LB_OUTER_LEN, config) : fl_mark_read(&frame, 0, config);
	if (task) {
		fl_count_take_over(skb);
		if ((skb->vlan_present && bpf_skb_vlan_pop(skb)) || (tunnelled && !fl_skb_strip(skb)))
			return TC_ACT_SHOT;
		return fl_skb_deliver6(skb, task);
	}
	if (skb->vlan_tci & FL_VLAN_ID) /* another network's, whose own interface has a program too */
		return TC_ACT_UNSPEC;
	if (config->flags & LB_CONFIG_IPSEC && !tunnelled && fl_ipsec6_arrived(skb))
		return TC_ACT_UNSPEC;
	return fl_uplink6_decide(skb, config, tunnelled);
}
#endif
