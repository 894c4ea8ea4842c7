/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_IPSEC_H
#define FL_BPF_IPV6_IPSEC_H
/* As bpf/ipsec.h, for IPv6 clients: the kernel gets a covered request, and a covered reply is dropped. */
#include "bpf/ipsec.h"
#include "lbtables/mesh/lb_uplink6.h"

/* Fills fl_cpu.ipsec6 from the IPv6 packet behind the Ethernet header. 0: it is too short. */
lb_global int fl_ipsec6_parse(struct __sk_buff *skb, uint32_t direction)
{
	struct fl_ipsec6 *s = FL_CPU(ipsec6);
	const bool out = direction == LB_OUTBOUND;
	uint32_t at = LB_ETH_LEN + LB_IP6_LEN;
	uint16_t source, destination;

	if (bpf_skb_load_bytes(skb, LB_ETH_LEN + LB_IP6_NEXT, &s->flow.proto, 1) ||
	    bpf_skb_load_bytes(skb, LB_ETH_LEN + (out ? LB_IP6_SADDR : LB_IP6_DADDR), s->local_be, sizeof(s->local_be)) ||
	    bpf_skb_load_bytes(skb, LB_ETH_LEN + (out ? LB_IP6_DADDR : LB_IP6_SADDR), s->key.remote_be, sizeof(s->key.remote_be)))
		return 0;
	s->flow.ports = s->flow.ports_known = 0;
	for (int i = 0; i < LB_EXTENSIONS_MAX && lb_is_extension(s->flow.proto); i++) {
		const bool fragment = s->flow.proto == LB_PROTO_FRAGMENT;

		if (bpf_skb_load_bytes(skb, at, s->bytes, sizeof(s->bytes)))
			return 0;
		s->flow.proto = s->bytes[0];
		if (fragment && lb_load16(s->bytes + LB_FRAGMENT6_PLACE) & LB_FRAGMENT6_OFFSET_BE)
			return 1;
		at += fragment ? LB_FRAGMENT6_LEN : (s->bytes[1] + 1U) * 8;
	}
	if (bpf_skb_load_bytes(skb, at, s->bytes, 4))
		return 1;
	source = s->flow.proto == LB_PROTO_ICMP6 ? (uint16_t)(s->bytes[0] << 8) : lb_load16(s->bytes);
	destination = s->flow.proto == LB_PROTO_ICMP6 ? (uint16_t)(s->bytes[1] << 8) : lb_load16(s->bytes + 2);
	s->flow.ports = out ? lb_policy_ports(source, destination) : lb_policy_ports(destination, source);
	s->flow.ports_known = ~0U;
	return 1;
}

/* Global, so that the verifier follows the masks once and not for each selector. */
lb_global int fl_ipsec6_name_local(uint32_t bits)
{
	struct fl_ipsec6 *s = FL_CPU(ipsec6);

	s->flow.local_be = lb_policy_local6(s->local_be, bits);
	return 0;
}

/* Of the flow in fl_cpu.ipsec6. */
lb_global int fl_ipsec6_covers(uint32_t direction)
{
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);
	struct fl_ipsec6 *s = FL_CPU(ipsec6);
	const struct lb_policy_list *list;

	if (!ipsec || ipsec->error)
		return 1;
	s->key.bits = LB_POLICY_KEY6_BITS;
	s->key.direction = direction;
	list = bpf_map_lookup_elem(&fl_policies6, &s->key);
	for (uint32_t i = 0; list && i < LB_POLICY_LIST_MAX && i < list->count; i++) {
		fl_ipsec6_name_local(list->at[i].local_bits6);
		if (lb_selector_matches(&list->at[i], &s->flow))
			return list->at[i].covers;
	}
	return 0;
}

/* A finished reply or ICMPv6 error. The node's own packets meet no policy on the loopback interface. */
static __always_inline bool fl_ipsec6_withholds(struct __sk_buff *skb, const struct lb_config *config)
{
	return config->flags & LB_CONFIG_IPSEC && !(lb_client6_flags(&(struct lb_env){0}) & LB_ADDRESS6_OWN) &&
	       (!fl_ipsec6_parse(skb, LB_OUTBOUND) || fl_ipsec6_covers(LB_OUTBOUND));
}

/* Before the decision. 1: a policy covers the packet or the reply to it, so it is the kernel's. */
lb_global int fl_ipsec6_arrived(struct __sk_buff *skb)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	const struct fl_ipsec6 *s = FL_CPU(ipsec6);
	struct lb_env env = {0};

	if (fl_is_cutter(skb->ifindex))
		return 0;
	if (!fl_ipsec6_parse(skb, LB_INBOUND))
		return 1;
	if (s->flow.proto != LB_PROTO_TCP && s->flow.proto != LB_PROTO_UDP)
		return fl_ipsec6_covers(LB_INBOUND);
	if (!fl_ipsec6_covers(LB_INBOUND) && !fl_ipsec6_covers(LB_OUTBOUND))
		return 0;
	if (lb_parse6(&env, skb, LB_ETH_LEN, false) && p6->own &&
	    lb_port_read(&env, lb_port_index((uint16_t)(s->flow.ports >> 16), s->flow.proto == LB_PROTO_UDP), p6->handle_be).ring)
		lb_env_count(&env, LB_REASON_DROP_IPSEC);
	return 1;
}
#endif
