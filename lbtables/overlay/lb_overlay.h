/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_OVERLAY_H
#define FL_LBTABLES_OVERLAY_LB_OVERLAY_H
/*
 * The forwarding decision for packets between tasks on an overlay network.
 *
 *   task --its link--> sends from its own address? --> [VNI, destination] --> task here: its link
 *                                                              |          `-> elsewhere: tunnel
 *   tunnel --from a node of the mesh------------> [VNI, destination] --> task here: its link
 *
 * Addresses and ports stay as they are, and so does the time to live: the network's tasks are
 * neighbours to each other. No state is kept, except for virtual IPs (lb_vip_packet.h). What is for nobody on the network is the kernel's: it
 * knows the way out, and what to refuse.
 */
#include "lbtables/frontend/lb_index.h"
#include "lbtables/mesh/lb_reply.h"
#include "lbtables/mesh/lb_uplink.h"
#include "lbtables/overlay/lb_overlay_types.h"
#include "lbtables/overlay/lb_vip_flow.h"
#include "lbtables/packet/lb_reset.h"

/* Each address is answered for with the node's own MAC, so that a task that moves leaves no stale
 * entry behind. Asking for one's own address, or from none, looks for others who have it: there are
 * none. */
lb_inline void lb_overlay_arp(const struct lb_frame *frame, const struct lb_link *link,
			      struct lb_verdict *v)
{
	const uint8_t *arp = frame->data + LB_ETH_LEN;

	if (lb_is_arp_request(frame) && lb_load32(arp + 14) == link->addr_be &&
	    lb_load32(arp + 24) != link->addr_be)
		lb_answer_arp(frame, link->gateway_mac, v);
}

/* Spreads flows over the outer source ports; fragments stay together. */
lb_inline uint32_t lb_overlay_hash(const struct lb_config *config, const struct lb_frame *frame,
				   const struct lb_ip *p)
{
	const uint8_t *l4 = p->ip + LB_IP_MIN;
	uint32_t ports = 0;

	if ((p->proto == LB_PROTO_TCP || p->proto == LB_PROTO_UDP) && p->ip[0] == 0x45 &&
	    !p->fragment_first && !p->fragment_later && l4 + 4 <= frame->end)
		ports = lb_load32(l4);
	return (uint32_t)lb_flow_hash_words(config->key, p->addrs,
					    (uint64_t)p->proto << 32 | ports);
}

/* outer: becomes the tunnel's header, ready for lb_patch_outer. False: the packet is too long. */
lb_inline bool lb_overlay_outer(struct lb_env *env, const struct lb_config *config,
				const struct lb_frame *frame, const struct lb_ip *p, uint32_t vni_be,
				const struct lb_endpoint *to, union lb_backend *outer,
				struct lb_verdict *v)
{
	const uint32_t vtep_be = to->vtep_be;

	v->reason = LB_REASON_OVERLAY_REMOTE;
	if (lb_is_too_long(LB_ENV_SEGMENT(env), frame, p, lb_tunnel_mtu(env, config, vtep_be), v))
		return false;
	v->action = LB_TUNNEL;
	v->daddr_be = to->hop_be;
	lb_make_outer(outer, config, vtep_be);
	outer->t.vxlan_vni_be = vni_be;
	lb_copy_mac(outer->t.inner_dst, to->mac);
	lb_copy_mac(outer->t.inner_src, frame->data + 6);
	return true;
}

/* For a task that is gone: its peer hears of it at once, whatever it has open. Only port
 * unreachable ends what a connected UDP socket waits for. */
lb_inline void lb_overlay_refuse(const struct lb_frame *frame, struct lb_ip *p,
				 struct lb_verdict *v)
{
	const uint8_t *l4 = p->ip + LB_IP_MIN;

	lb_refuse(v, LB_REASON_OVERLAY_GONE);
	if (p->ip[0] != 0x45 || p->fragment_later || l4 + LB_ICMP_LEN > frame->end)
		return;
	if (p->proto == LB_PROTO_TCP) {
		if (p->fragment_first || lb_parse_l4(p, frame->end) != LB_PARSED_OK ||
		    p->tcp_flags & LB_TCP_RST)
			return;
		lb_write_reset(frame->data, p);
		v->action = LB_RESET;
	} else if (p->proto != LB_PROTO_ICMP || l4[0] == LB_ICMP_ECHO) {
		lb_answer(p, 3, p->proto == LB_PROTO_UDP ? 3 : 1, 0, LB_REASON_OVERLAY_GONE,
			  LB_REASON_OVERLAY_GONE, v);
	}
}

/* Ping to a virtual IP (RFC 792): the request becomes its reply, piece by piece where it comes in
 * pieces. */
lb_inline void lb_overlay_echo(const struct lb_frame *frame, const struct lb_ip *p,
			       struct lb_verdict *v)
{
	uint8_t *icmp = p->ip + LB_IP_MIN;

	v->reason = LB_REASON_OVERLAY_OUT;
	if (p->proto != LB_PROTO_ICMP || p->ip[0] != 0x45)
		return;
	if (!p->fragment_later) {
		if (icmp + LB_ICMP_LEN > frame->end || icmp[0] != LB_ICMP_ECHO)
			return;
		icmp[0] = 0;
		lb_store16(icmp + 2, lb_csum_apply(lb_load16(icmp + 2),
						   lb_diff16(LB_BE16(LB_ICMP_ECHO << 8), 0)));
	}
	lb_swap_macs(frame->data);
	lb_store32(p->ip + 12, p->daddr_be);
	lb_store32(p->ip + 16, p->saddr_be);
	v->action = LB_TURN;
	v->reason = LB_REASON_OVERLAY_ECHO;
}

/* Is the packet of a protocol in which the task has flows? An ICMP error may be about either. */
lb_inline bool lb_overlay_translates(const struct lb_ip *p, uint8_t translates)
{
	return translates && (p->proto != LB_PROTO_TCP || translates & LB_TRANSLATES_TCP);
}

lb_inline uint8_t lb_overlay_delivery(const struct lb_ip *p, const struct lb_endpoint *to)
{
	return lb_overlay_translates(p, to->translates) ? LB_DELIVER_TRANSLATED : LB_DELIVER;
}

lb_inline void lb_overlay_local(const struct lb_frame *frame, const struct lb_ip *p, const struct lb_endpoint *to,
				struct lb_verdict *v)
{
	lb_copy_mac(frame->data, to->mac);
	v->action = lb_overlay_delivery(p, to);
	v->reason = LB_REASON_OVERLAY_LOCAL;
	v->ifindex = to->ifindex;
}

/* Must the flow table be asked about a packet from a task? */
lb_inline bool lb_overlay_may_have_flow(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p,
					const struct lb_link *link, const struct lb_endpoint *to)
{
	const uint8_t *l4 = p->ip + LB_IP_MIN;

	if (to->kind == LB_ENDPOINT_VIP || lb_overlay_translates(p, link->translates))
		return true;
	if (p->proto != LB_PROTO_UDP || p->fragment_later)
		return false;
	if (p->ip[0] != LB_IP_PLAIN || l4 + LB_UDP_LEN > frame->end)
		return true;
	lb_vip_note_direct(env, &(struct lb_vip_tuple){p->saddr_be, p->daddr_be, lb_load16(l4 + LB_L4_SPORT),
						       lb_load16(l4 + LB_L4_DPORT)});
	return false;
}

lb_inline void lb_overlay_forward(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				  struct lb_ip *p, uint32_t vni_be, const struct lb_endpoint *to,
				  union lb_backend *outer, struct lb_verdict *v)
{
	switch (to->kind) {
	case LB_ENDPOINT_HERE:
		lb_overlay_local(frame, p, to, v);
		return;
	case LB_ENDPOINT_ELSEWHERE:
		if (lb_overlay_outer(env, config, frame, p, vni_be, to, outer, v))
			lb_patch_outer((uint8_t *)outer, frame->length, p->tos, lb_overlay_hash(config, frame, p));
		return;
	case LB_ENDPOINT_GONE:
		lb_overlay_refuse(frame, p, v);
		return;
	case LB_ENDPOINT_VIP:
		lb_overlay_echo(frame, p, v);
		return;
	default:
		return;
	}
}

/* What a task sends. outer is written with LB_TUNNEL alone. */
lb_inline void lb_overlay_task(struct lb_env *env, const struct lb_frame *frame, uint32_t ifindex,
			       union lb_backend *outer, struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	uint8_t *ip = frame->data + LB_ETH_LEN;
	const struct lb_endpoint *to;
	struct lb_endpoint_key key;
	const struct lb_link *link;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_NOT_OURS};
	link = lb_env_link(env, ifindex);
	if (!config || !link || ip + LB_IP_MIN > frame->end)
		return;
	if (lb_load16(frame->data + 12) == LB_ETHERTYPE_ARP_BE) {
		lb_overlay_arp(frame, link, v);
		return;
	}
	if (lb_load16(frame->data + 12) != LB_ETHERTYPE_IPV4_BE ||
	    lb_parse_ip(&p, ip, frame->end, frame->length - LB_ETH_LEN) != LB_PARSED_OK)
		return;
	v->reason = LB_REASON_OVERLAY_FORGED;
	if (p.saddr_be != link->addr_be)
		return;
	key.vni_be = link->vni_be;
	key.addr_be = p.daddr_be;
	to = lb_env_endpoint(env, &key);
	v->reason = LB_REASON_OVERLAY_OUT;
	if (!to) {
		if (lb_is_forged_tunnel(env, config, frame, &p))
			lb_refuse(v, LB_REASON_DROP_FORGED_TUNNEL);
		return;
	}
	if (lb_overlay_may_have_flow(env, frame, &p, link, to))
		v->action = LB_MISS;
	else
		lb_overlay_forward(env, config, frame, &p, key.vni_be, to, outer, v);
}

/* VXLAN for this node that is not the ingress network's (LB_REASON_TUNNEL_NOT_OURS of lb_uplink,
 * which has looked at the outer headers). With LB_DELIVER the inner Ethernet header is the one to
 * keep. */
lb_inline void lb_overlay_uplink(struct lb_env *env, const struct lb_frame *frame,
				 struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	uint8_t *outer = frame->data + LB_ETH_LEN, *eth = frame->data + LB_OUTER_LEN;
	uint32_t udp_length, sender_be;
	const struct lb_endpoint *to;
	struct lb_endpoint_key key;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_TUNNEL_NOT_OURS};
	if (!config || eth + LB_ETH_LEN + LB_IP_MIN > frame->end ||
	    !(lb_load32(outer + 28) & LB_VXLAN_FLAGS_BE) ||
	    lb_load16(eth + 12) != LB_ETHERTYPE_IPV4_BE)
		return;
	key.vni_be = lb_load32(outer + 32) & LB_BE32(0xffffff00U);
	key.addr_be = lb_load32(eth + LB_ETH_LEN + 16);
	to = lb_env_endpoint(env, &key);
	if (!to || to->kind != LB_ENDPOINT_HERE)
		return;
	/* Another mesh on this machine may have the same numbers. */
	sender_be = lb_load32(outer + 12);
	if (!lb_via_find(env, config, sender_be, sender_be)) {
		v->reason = LB_REASON_OVERLAY_STRANGER;
		return;
	}
	udp_length = lb_swap16(lb_load16(outer + 24));
	if (udp_length + LB_IP_MIN != lb_swap16(lb_load16(outer + 2)) ||
	    udp_length < 8 + 8 + LB_ETH_LEN + LB_IP_MIN ||
	    lb_parse_ip(&p, eth + LB_ETH_LEN, frame->end, udp_length - 16 - LB_ETH_LEN) !=
		LB_PARSED_OK) {
		lb_refuse(v, LB_REASON_DROP_MALFORMED);
		return;
	}
	if (!lb_decapsulate_ecn(env, &p, outer[1])) {
		lb_refuse(v, LB_REASON_DROP_ECN);
		return;
	}
	lb_copy_mac(eth, to->mac);
	v->action = lb_overlay_delivery(&p, to);
	v->reason = LB_REASON_OVERLAY_DELIVER;
	v->ifindex = to->ifindex;
	v->strip = LB_OUTER_LEN;
}
#endif
