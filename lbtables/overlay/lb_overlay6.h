/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_OVERLAY6_H
#define FL_LBTABLES_OVERLAY_LB_OVERLAY6_H
/*
 * lb_overlay.h for IPv6 packets, after lb_parse6. A struct lb_ip holds the IPv4 addresses within theirs (lb_prefix6.h).
 * No packet for the network's subnet is left to the kernel, whose default route would send it in the clear.
 */
#include "lbtables/overlay/lb_overlay.h"
#include "lbtables/overlay/lb_prefix6.h"
#include "lbtables/packet/lb_packet6.h"

enum {
	LB_IP6_HOST = 12, /* offset of the IPv4 address within an address */
};

lb_inline bool lb_overlay6_parse(struct lb_env *env, struct lb_ip *p, uint8_t *ip, const uint8_t *end, uint32_t room)
{
	if (lb_parse_ip6(lb_packet6(env), p, ip, end, room, false) != LB_PARSED_OK)
		return false;
	p->saddr_be = lb_load32(ip + LB_IP6_SADDR + LB_IP6_HOST);
	p->daddr_be = lb_load32(ip + LB_IP6_DADDR + LB_IP6_HOST);
	return true;
}

lb_inline bool lb_overlay6_parse_frame(struct lb_env *env, const struct lb_frame *frame, struct lb_ip *p)
{
	return lb_overlay6_parse(env, p, frame->data + LB_ETH_LEN, frame->end, frame->length - LB_ETH_LEN);
}

/* The first 8 bytes of the transport header; NULL: the packet has none. */
lb_inline uint8_t *lb_overlay6_transport(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p)
{
	const struct lb_packet6 *p6 = lb_packet6(env);
	uint8_t *l4 = p->ip + lb_bounded(p6 ? p6->header : 0, LB_HEADER6_MAX);

	return p->fragment_later || l4 + LB_ICMP_LEN > frame->end ? (uint8_t *)0 : l4;
}

/* As lb_overlay_refuse. The target makes the reset, by lb_make_reset6. */
lb_inline void lb_overlay6_refuse(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p, struct lb_verdict *v)
{
	const uint8_t *l4 = lb_overlay6_transport(env, frame, p);

	lb_refuse(v, LB_REASON_OVERLAY_GONE);
	if (!l4)
		return;
	if (p->proto == LB_PROTO_TCP)
		v->action = LB_RESET;
	else if (p->proto != LB_PROTO_ICMP6 || l4[0] == LB_ICMP6_ECHO)
		lb_answer(p, LB_ICMP_UNREACHABLE, p->proto == LB_PROTO_UDP ? LB_ICMP_PORT_UNREACHABLE : 0, 0,
			  LB_REASON_OVERLAY_GONE, LB_REASON_OVERLAY_GONE, v);
}

/* As lb_overlay_echo (RFC 4443 section 4). False: the packet is no ping. */
lb_inline bool lb_overlay6_echo(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p, struct lb_verdict *v)
{
	uint8_t *icmp = lb_overlay6_transport(env, frame, p);

	if (p->proto != LB_PROTO_ICMP6 || (!p->fragment_later && (!icmp || icmp[0] != LB_ICMP6_ECHO)))
		return false;
	if (icmp) {
		icmp[0] = LB_ICMP6_ECHO_REPLY;
		lb_store16(icmp + LB_ICMP_CHECK,
			   lb_csum_apply(lb_load16(icmp + LB_ICMP_CHECK),
					 lb_diff16(LB_BE16(LB_ICMP6_ECHO << 8), LB_BE16(LB_ICMP6_ECHO_REPLY << 8))));
	}
	lb_swap_macs(frame->data);
	lb_store32(p->ip + LB_IP6_SADDR + LB_IP6_HOST, p->daddr_be);
	lb_store32(p->ip + LB_IP6_DADDR + LB_IP6_HOST, p->saddr_be);
	v->action = LB_TURN;
	v->reason = LB_REASON_OVERLAY_ECHO;
	return true;
}

/* As lb_overlay_hash. */
lb_inline uint32_t lb_overlay6_hash(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				    const struct lb_ip *p)
{
	const uint8_t *l4 = lb_overlay6_transport(env, frame, p);
	const uint32_t ports =
	    l4 && !p->fragment_first && (p->proto == LB_PROTO_TCP || p->proto == LB_PROTO_UDP) ? lb_load32(l4) : 0;

	return (uint32_t)lb_flow_hash_words(config->key, p->addrs, (uint64_t)p->proto << 32 | ports);
}

lb_inline void lb_overlay6_forward(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				   const struct lb_ip *p, uint32_t vni_be, const struct lb_endpoint *to, union lb_backend *outer,
				   struct lb_verdict *v)
{
	if (to->kind == LB_ENDPOINT_HERE) {
		lb_overlay_local(frame, p, to, v);
	} else if (to->kind == LB_ENDPOINT_ELSEWHERE) {
		if (!lb_overlay_outer(env, config, frame, p, vni_be, to, outer, v))
			return;
		lb_patch_outer((uint8_t *)outer, frame->length, p->tos, lb_overlay6_hash(env, config, frame, p));
		lb_write_inner_ipv6((uint8_t *)outer);
	} else if (to->kind == LB_ENDPOINT_GONE || !lb_overlay6_echo(env, frame, p, v)) {
		lb_overlay6_refuse(env, frame, p, v);
	}
}

/* As lb_overlay_task. A packet for another subnet may be a reply of a published port; the firewall checks its source. */
lb_inline void lb_overlay6_task(struct lb_env *env, const struct lb_frame *frame, uint32_t ifindex, union lb_backend *outer,
				struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	const struct lb_link *link = lb_env_link(env, ifindex);
	const struct lb_endpoint *prefix = link ? lb_prefix6_find(env, link->vni_be) : (const struct lb_endpoint *)0, *to;
	struct lb_endpoint_key key;
	struct lb_ip p;
	bool is_own;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_NOT_OURS};
	if (!config || !prefix || !lb_overlay6_parse_frame(env, frame, &p))
		return;
	is_own = lb_prefix6_host(prefix, lb_addr6_load(p.ip + LB_IP6_SADDR)) == link->addr_be;
	if (!lb_prefix6_covers(prefix, lb_addr6_load(p.ip + LB_IP6_DADDR))) {
		if (is_own)
			v->reason = LB_REASON_OVERLAY_OUT;
		return;
	}
	key = (struct lb_endpoint_key){link->vni_be, lb_prefix6_host(prefix, lb_addr6_load(p.ip + LB_IP6_DADDR))};
	to = lb_env_endpoint(env, &key);
	if (!is_own)
		lb_refuse(v, LB_REASON_OVERLAY_FORGED);
	else if (!to) /* silently, because this node may hear of the task before the sender tries again */
		lb_refuse(v, LB_REASON_OVERLAY_GONE);
	else if (lb_overlay_may_have_flow(env, frame, &p, link, to))
		v->action = LB_MISS;
	else
		lb_overlay6_forward(env, config, frame, &p, key.vni_be, to, outer, v);
}

/* As lb_overlay_uplink, for a frame that lb_is_tunnelled and lb_tunnels_ipv6. With LB_DELIVER the outer Ethernet header is
 * the one to keep. */
lb_inline void lb_overlay6_uplink(struct lb_env *env, const struct lb_frame *frame, struct lb_verdict *v)
{
	enum { AROUND_INNER_IP = LB_UDP_LEN + LB_VXLAN_LEN + LB_ETH_LEN };
	const struct lb_config *config = lb_env_config(env);
	uint8_t *data = frame->data, *ip = data + LB_OUTER_LEN + LB_ETH_LEN;
	const struct lb_endpoint *prefix, *to;
	uint32_t udp_length, sender_be;
	struct lb_endpoint_key key;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_TUNNEL_NOT_OURS};
	if (!config || ip + LB_IP6_LEN > frame->end || !(lb_load32(data + LB_AT_VXLAN) & LB_VXLAN_FLAGS_BE))
		return;
	key.vni_be = lb_load32(data + LB_AT_VXLAN + LB_VXLAN_VNI) & LB_VXLAN_VNI_MASK_BE;
	prefix = lb_prefix6_find(env, key.vni_be);
	if (!prefix)
		return;
	key.addr_be = lb_prefix6_host(prefix, lb_addr6_load(ip + LB_IP6_DADDR));
	to = lb_env_endpoint(env, &key);
	if (!to || to->kind != LB_ENDPOINT_HERE)
		return;
	sender_be = lb_load32(data + LB_AT_IP + LB_IP_SADDR);
	udp_length = lb_swap16(lb_load16(data + LB_AT_L4 + LB_UDP_LENGTH));
	if (!lb_via_find(env, config, sender_be, sender_be)) {
		v->reason = LB_REASON_OVERLAY_STRANGER;
	} else if (udp_length + LB_IP_MIN != lb_swap16(lb_load16(data + LB_AT_IP + LB_IP_TOTAL)) ||
		   udp_length + LB_AT_L4 > frame->length || udp_length < AROUND_INNER_IP ||
		   !lb_overlay6_parse(env, &p, ip, frame->end, udp_length - AROUND_INNER_IP) ||
		   !lb_prefix6_host(prefix, lb_addr6_load(ip + LB_IP6_SADDR))) {
		lb_refuse(v, LB_REASON_DROP_MALFORMED);
	} else if (!lb_decapsulate_ecn(env, &p, data[LB_AT_IP + LB_IP_TOS])) {
		lb_refuse(v, LB_REASON_DROP_ECN);
	} else {
		lb_overlay_local(frame, &p, to, v);
		lb_copy_mac(data + LB_ETH_SOURCE, data + LB_OUTER_LEN + LB_ETH_SOURCE);
		v->reason = LB_REASON_OVERLAY_DELIVER;
		v->strip = LB_OUTER_LEN;
	}
}
#endif
