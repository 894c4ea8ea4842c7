/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_REWRITE6_H
#define FL_LBTABLES_PACKET_LB_REWRITE6_H
/* Rewriting in place for IPv6 clients. A packet that is to be translated keeps its addresses until then. */
#include "lbtables/mesh/lb_listener.h"
#include "lbtables/packet/lb_packet6.h"
#include "lbtables/packet/lb_rewrite.h"

/* Lowers the MSS of a SYN to at most limit, after taking less off. Returns the sum's difference. Every stack in use sends
 * this option first; a connection of any other one relies on path MTU discovery. */
lb_inline uint64_t lb_clamp_mss(const struct lb_ip *p, const uint8_t *end, uint32_t less, uint32_t limit)
{
	uint8_t *option = p->l4 + LB_TCP_MIN;
	uint16_t old_be, new_be;
	uint32_t mss;

	if (!(p->tcp_flags & LB_TCP_SYN) || option + 4 > end || p->l4[LB_TCP_OFFSET] >> 4 <= LB_TCP_MIN / 4 ||
	    lb_load16(option) != LB_BE16(LB_TCP_MSS))
		return 0;
	old_be = lb_load16(option + 2);
	mss = lb_swap16(old_be);
	mss -= mss > LB_MTU_MIN ? less : 0;
	new_be = lb_swap16((uint16_t)(mss < limit ? mss : limit));
	lb_store16(option + 2, new_be);
	return lb_diff16(old_be, new_be);
}

/* Both ports of a packet, or of the packet that it quotes; returns the sum's difference. sport_be, dport_be: as p has them. */
lb_inline uint64_t lb_rewrite_ports(const struct lb_ip *p, uint16_t sport_be, uint16_t dport_be)
{
	if (p->quoted_ports)
		lb_store32(p->quoted_ports, (uint32_t)sport_be << 16 | dport_be);
	else if (p->l4)
		lb_store32(p->l4, (uint32_t)dport_be << 16 | sport_be);
	return lb_diff16(p->sport_be, sport_be) + lb_diff16(p->dport_be, dport_be);
}

/*
 * Replaces the address at this offset, and lowers the hop limit unless it is 1. l4_diff: what has changed behind the
 * IPv6 header. Returns the difference of the bytes that neither a checksum nor the skb's helper makes up for.
 */
lb_inline uint32_t lb_rewrite6(const struct lb_ip *p, uint32_t offset, struct lb_addr6 to, uint64_t l4_diff, struct lb_verdict *v)
{
	const uint8_t hops = (uint8_t)(p->ttl - (p->ttl > 1));
	const uint64_t addr_diff = lb_addr6_diff(lb_addr6_load(p->ip + offset), to);
	const uint64_t hops_diff = lb_diff16((uint16_t)(p->ttl << 8), (uint16_t)(hops << 8));

	lb_addr6_store(p->ip + offset, to);
	p->ip[LB_IP6_HOPS] = hops;
	if (p->icmp) {
		/* ICMPv6 covers the address twice: in the pseudo-header, and on the other side of the quote. */
		lb_addr6_store(p->icmp + LB_ICMP_LEN + (LB_IP6_SADDR + LB_IP6_DADDR - offset), to);
		lb_store16(p->icmp + LB_ICMP_CHECK, lb_csum_apply(lb_load16(p->icmp + LB_ICMP_CHECK), 2 * addr_diff + l4_diff));
		return lb_fold(hops_diff);
	}
	if (p->l4 && p->check)
		lb_rewrite_check(p, v, addr_diff, l4_diff);
	return lb_fold(addr_diff + hops_diff);
}

/* Client to task. False: the task has no IPv6 address any more. */
lb_inline bool lb_rewrite_request6(struct lb_env *env, const struct lb_ip *p, const uint8_t *end, uint32_t task_id,
				   const struct lb_rewrite *to, struct lb_verdict *v)
{
	const struct lb_addr6 *task = lb_env_task6(env, task_id);
	const struct lb_config *config = lb_env_config(env);
	struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_addr6 addr;
	uint64_t diff;

	if (!p6 || !task || !config)
		return false;
	addr = lb_addr6_read(p6->translated ? &p6->frontend : task);
	if (!addr.half[0])
		return false;
	diff = lb_rewrite_ports(p, to->client_port_be, to->port_be);
	if (p6->translated && p->l4) /* the task's segments must fit into the tunnel as IPv6 */
		diff += lb_clamp_mss(p, end, 0, config->inner_mtu - (uint32_t)(LB_IP6_LEN + LB_TCP_MIN));
	p6->header_diff += lb_rewrite6(p, LB_IP6_DADDR, addr, diff, v);
	return true;
}

/* Task to client, from an IPv6 or an IPv4 packet. to->addr_be: the frontend's handle. False: it names no address. */
lb_inline bool lb_rewrite_reply6(struct lb_env *env, const struct lb_ip *p, const uint8_t *end, const struct lb_rewrite *to,
				 struct lb_verdict *v)
{
	const struct lb_address6 *frontend = lb_env_address6(env, lb_handle_id(to->addr_be));
	struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_rewrite ports = *to;

	if (!p6 || !frontend)
		return false;
	p6->frontend = lb_addr6_read(&frontend->addr);
	if (p->ipv6) {
		p6->header_diff +=
		    lb_rewrite6(p, LB_IP6_SADDR, p6->frontend, lb_rewrite_ports(p, to->port_be, to->client_port_be), v);
		return true;
	}
	ports.addr_be = p->saddr_be;
	if (!p->l4 || !p->check) {
		lb_rewrite_reply(p, &ports, v);
		return true;
	}
	lb_rewrite_ip(p, LB_IP_SADDR, p->saddr_be, p->saddr_be);
	lb_rewrite_check(p, v, 0,
			 lb_rewrite_ports(p, to->port_be, to->client_port_be) + lb_clamp_mss(p, end, LB_IP6_GROWTH, UINT16_MAX));
	return true;
}

/* RFC 6040's change of the traffic class. */
lb_inline void lb_rewrite_class6(struct lb_packet6 *p6, const struct lb_ip *p, uint8_t tos)
{
	const uint16_t old_be = lb_load16(p->ip), new_be = lb_swap16((uint16_t)((lb_swap16(old_be) & 0xf00f) | tos << 4));

	lb_store16(p->ip, new_be);
	if (p6)
		p6->header_diff += (uint32_t)lb_diff16(old_be, new_be);
}
#endif
