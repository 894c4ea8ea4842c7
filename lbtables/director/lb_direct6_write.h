/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT6_WRITE_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT6_WRITE_H
/* The bytes that carry out lb_direct6's verdicts: first those that change in place, then a new front for the packet. */
#include "lbtables/director/lb_direct6.h"
#include "lbtables/packet/lb_rewrite6.h"

/* Both addresses of an IPv6 header. Returns the sum's difference. */
lb_inline uint64_t lb_direct6_write_addrs(uint8_t *ip, const struct lb_addr6 *from, const struct lb_addr6 *to)
{
	uint64_t diff = lb_addr6_diff(lb_addr6_load(ip + LB_IP6_SADDR), *from);

	lb_addr6_store(ip + LB_IP6_SADDR, *from);
	diff += lb_addr6_diff(lb_addr6_load(ip + LB_IP6_DADDR), *to);
	lb_addr6_store(ip + LB_IP6_DADDR, *to);
	return diff;
}

/* The ports of a packet or of its quote. Returns the sum's difference. */
lb_inline uint64_t lb_direct6_write_ports(const struct lb_ip *p, const struct lb_conn *flow)
{
	if (p->icmp && !p->ipv6)
		lb_store32(p->icmp + LB_ICMP_LEN + LB_IP_MIN, lb_swap_ports(flow->to_ports));
	return p->fragment_later ? 0 : lb_rewrite_ports(p, (uint16_t)flow->to_ports, (uint16_t)(flow->to_ports >> 16));
}

/* Many clients share the source, and may count the IDs of their fragments alike. Returns the sum's difference. */
lb_inline uint64_t lb_direct6_write_id(const struct lb_packet6 *p6, const struct lb_ip *p, const uint8_t *end,
				       const struct lb_directed *d)
{
	uint8_t *id = p->ip + lb_bounded(p6->header - 4U, LB_HEADER6_MAX);
	const uint32_t id_be = p6->fragment_id_be ^ (uint32_t)d->flow.hash;

	if (!p6->fragment_be || (d->flow.conn.word & LB_CONN_REPLY) || !lb_conn_is_masqueraded(&d->flow.conn) || id + 4 > end)
		return 0;
	lb_store32(id, id_be);
	return lb_diff32(p6->fragment_id_be, id_be);
}

/*
 * As lb_direct_forward. A packet that changes its family keeps its addresses until lb_direct6_front. lb_packet6.header_diff gets
 * the difference that no checksum makes up for.
 */
lb_inline void lb_direct6_forward(struct lb_env *env, const struct lb_ip *p, const uint8_t *end, struct lb_directed *d,
				  uint32_t hop, struct lb_verdict *v)
{
	const struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	struct lb_packet6 *p6 = lb_packet6(env);
	const uint8_t ttl = (uint8_t)(p->ttl - lb_direct_hops(env, d, p, hop));
	uint64_t port_diff, addr_diff = 0;

	v->l4_check = 0;
	if (!d6 || !p6)
		return;
	p6->header_diff = 0;
	lb_direct_count(env, d, p, d->flow.conn.word & LB_CONN_REPLY);
	if (!p->ipv6 && !d6->growth) {
		lb_direct_write(p, d, (uint8_t)(p->ttl - ttl), v);
		return;
	}
	p->ip[p->ipv6 ? LB_IP6_HOPS : LB_IP_TTL] = ttl;
	p6->header_diff = lb_fold(p->ipv6 ? lb_diff16((uint16_t)(p->ttl << 8), (uint16_t)(ttl << 8)) : lb_diff16(p->ttl, ttl));
	d->total = p->total;
	d->tos = p->tos;
	if (d->flow.conn.word & LB_CONN_ONE_WAY)
		return;
	port_diff = lb_direct6_write_ports(p, &d->flow.conn);
	if (p->ipv6 && !d6->growth) {
		addr_diff = lb_direct6_write_addrs(p->ip, &d6->from, &d6->to);
		p6->header_diff += lb_fold(lb_direct6_write_id(p6, p, end, d));
	}
	if (p->icmp && p->ipv6 && !d6->growth) {
		addr_diff += lb_direct6_write_addrs(p->icmp + LB_ICMP_LEN, &d6->to, &d6->from);
		lb_store16(p->icmp + LB_ICMP_CHECK, lb_csum_apply(lb_load16(p->icmp + LB_ICMP_CHECK), addr_diff + port_diff));
		return;
	}
	p6->header_diff += lb_fold(p->icmp ? port_diff : addr_diff);
	if (p->l4 && p->check)
		lb_rewrite_check(p, v, addr_diff, port_diff);
}

/* Writes this CPU's front: the tunnel's headers, the other family's header, or one of length 0. 0: the packet is to be dropped. */
lb_inline int lb_direct6_front(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	const struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	struct lb_packet6 *p6 = lb_packet6(env);
	const struct lb_conn *flow = &d->flow.conn;

	if (!d6 || !p6)
		return 0;
	if (d6->may_answer) /* neither an error nor a later fragment */
		lb_datagram_count(env, d, d6->plain);
	if (flow->word & LB_CONN_ONE_WAY)
		return lb_tunnel6_front(env, d);
	p6->front.length = 0;
	p6->frontend = d6->from;
	p6->client = d6->to;
	if (!d6->growth)
		return 1;
	if (!d6->ipv6)
		return lb_to_ipv6(env, hook);
	if (p6->fragment_be && !(flow->word & LB_CONN_REPLY))
		p6->fragment_id_be = (uint32_t)d->id_be << 16;
	return lb_to_ipv4(env, hook, (uint32_t)flow->to_addrs, (uint32_t)(flow->to_addrs >> 32));
}
#endif
