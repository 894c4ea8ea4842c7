/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT_WRITE_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT_WRITE_H
/* The bytes that carry out the director's verdicts. */
#include "lbtables/director/lb_direct.h"

lb_inline uint64_t lb_diff64(uint64_t old_be, uint64_t new_be)
{
	return lb_diff32((uint32_t)old_be, (uint32_t)new_be) + lb_diff32((uint32_t)(old_be >> 32), (uint32_t)(new_be >> 32));
}

/* Replaces both addresses of an IP header. diff: what else has changed in it. Returns the addresses' difference. */
lb_inline uint64_t lb_direct_write_addrs(uint8_t *ip, uint64_t addrs, uint64_t diff)
{
	struct lb_u64 *field = (struct lb_u64 *)(ip + LB_IP_SADDR);
	const uint64_t addr_diff = lb_diff64(field->v, addrs);

	field->v = addrs;
	lb_store16(ip + LB_IP_CHECK, lb_csum_apply(lb_load16(ip + LB_IP_CHECK), addr_diff + diff));
	return addr_diff;
}

/* The quoted packet went the other way. Its IP checksum makes up for its addresses, so the ICMP checksum sees the
 * ports alone. */
lb_inline void lb_direct_write_quote(uint8_t *icmp, const struct lb_conn *flow)
{
	uint8_t *quote = icmp + LB_ICMP_LEN;
	const uint32_t ports = lb_swap_ports(flow->to_ports);

	lb_direct_write_addrs(quote, lb_swap_addrs(flow->to_addrs), 0);
	lb_store16(icmp + LB_ICMP_CHECK,
		   lb_csum_apply(lb_load16(icmp + LB_ICMP_CHECK), lb_diff32(lb_load32(quote + LB_IP_MIN), ports)));
	lb_store32(quote + LB_IP_MIN, ports);
}

/* Translates a packet by its flow. hop: 1 if it is forwarded. *v gets what LB_ENV_SKB leaves to the target. */
lb_inline void lb_direct_write(const struct lb_ip *p, struct lb_directed *d, uint32_t hop, struct lb_verdict *v)
{
	const struct lb_conn *flow = &d->flow.conn;
	const uint8_t ttl = (uint8_t)(p->ttl - hop);
	uint64_t diff = lb_diff16(p->ttl, ttl);

	/* All of them: clang may load an unset one from a slot with a pointer, which Linux up to 6.12 refuses. */
	v->l4_check = 0;
	v->addr_diff = 0;
	v->port_diff = 0;
	v->udp = false;
	p->ip[LB_IP_TTL] = ttl;
	if (flow->word & LB_CONN_ONE_WAY) {
		const uint16_t fragment = lb_load16(p->ip + LB_IP_FRAGMENT);

		lb_store16(p->ip + LB_IP_CHECK, (uint16_t)~lb_fold32((uint16_t)~lb_load16(p->ip + LB_IP_CHECK) + (uint32_t)diff));
		d->total = p->total;
		d->tos = p->tos;
		d->df_be = fragment & LB_IP_DF_BE;
		d->id_be = (uint16_t)(p->id_be + fragment + (d->flow.hash >> 16));
		return;
	}
	if ((p->fragment_first || p->fragment_later) && !(flow->word & LB_CONN_REPLY)) {
		diff += lb_diff16(p->id_be, d->id_be);
		lb_store16(p->ip + LB_IP_ID, d->id_be);
	}
	diff = lb_direct_write_addrs(p->ip, flow->to_addrs, diff);
	if (p->icmp)
		lb_direct_write_quote(p->icmp, flow);
	if (!p->l4 || !p->check)
		return;
	lb_rewrite_check(p, v, diff, lb_diff32(flow->ports, flow->to_ports));
	lb_store32(p->l4, flow->to_ports);
}

/* The outer IP header (RFC 2003), after lb_direct_write. headers: lb_tunnel_length. */
lb_inline void lb_direct_write_tunnel(uint8_t *ip, const struct lb_directed *d, const struct lb_server *server, uint32_t headers)
{
	const uint32_t first = LB_IP_PLAIN | (uint32_t)d->tos << 8 | (uint32_t)lb_swap16((uint16_t)(d->total + headers)) << 16;
	const uint32_t second = d->id_be | (uint32_t)d->df_be << 16;
	const uint32_t third = 64 | (uint32_t)(headers == LB_IPIP_LEN ? LB_PROTO_IPIP : LB_PROTO_UDP) << 8;
	const uint32_t source_be = server->source_be, addr_be = server->addr_be;
	const uint16_t check = (uint16_t)~lb_fold((uint64_t)first + second + third + source_be + addr_be);

	lb_store32(ip, first);
	lb_store32(ip + LB_IP_ID, second);
	lb_store32(ip + LB_IP_TTL, third | (uint32_t)check << 16);
	lb_store32(ip + LB_IP_SADDR, source_be);
	lb_store32(ip + LB_IP_DADDR, addr_be);
}

/* The 12 bytes that follow it for GUE: UDP without a checksum, and variant 0 (draft-ietf-intarea-gue-09 section 3.1). */
lb_inline void lb_direct_write_gue(uint8_t *udp, const struct lb_directed *d, const struct lb_server *server)
{
	lb_store16(udp + LB_L4_SPORT, lb_entropy_port_be((uint32_t)(d->flow.hash >> 32)));
	lb_store16(udp + LB_L4_DPORT, server->tunnel_port_be);
	lb_store32(udp + LB_UDP_LENGTH, lb_swap16((uint16_t)(d->total + LB_GUE_LEN - LB_IP_MIN)));
	lb_store32(udp + LB_UDP_LEN, LB_PROTO_IPIP << 8);
}

/* The Ethernet header towards a server. hop: lb_server.hop, with LB_HOP_UPLINK. */
lb_inline void lb_direct_write_ethernet(uint8_t *eth, const struct lb_director *director, uint64_t hop)
{
	const uint64_t mac = LB_PEEK(director->mac);

	((struct lb_u64 *)eth)->v = (hop & (LB_HOP_UPLINK - 1)) | mac << 48;
	lb_store32(eth + 8, (uint32_t)(mac >> 16));
	lb_store16(eth + LB_ETH_TYPE, LB_ETHERTYPE_IPV4_BE);
}

/* Counts a packet that is forwarded. */
lb_inline void lb_direct_count(struct lb_env *env, const struct lb_directed *d, const struct lb_ip *p, bool reply)
{
	struct lb_task_counters *c = lb_env_server_counters(env, lb_conn_server(d->flow.conn.word));

	lb_env_count(env, reply ? LB_REASON_SERVER_REPLY : LB_REASON_SERVER_REQUEST);
	if (c && reply) {
		c->tx_packets++;
		c->tx_bytes += p->total;
	} else if (c) {
		c->rx_packets++;
		c->rx_bytes += p->total;
	}
}

/*
 * Counts and translates an IPv4 packet that keeps its family, if lb_direct_fast could take it. The rest is as for lb_direct_write.
 */
lb_inline void lb_direct_forward_fast(struct lb_env *env, const struct lb_ip *p, struct lb_directed *d, bool reply, uint32_t hop,
				      struct lb_verdict *v)
{
	lb_direct_write(p, d, hop, v);
	/* A whole request that a router may fragment gets an ID of the shared source's. GSO counts on from it. */
	if (!reply && !(d->flow.conn.word & (LB_CONN_ONE_WAY | LB_CONN_LOCAL)) && !lb_load16(p->ip + LB_IP_FRAGMENT) &&
	    p->total > LB_IP_UNCUT_MAX && lb_conn_is_masqueraded(&d->flow.conn)) {
		const uint16_t id_be =
		    lb_datagram_id(env, &d->flow.conn, LB_ENV_SEGMENT(env) ? p->total / LB_ENV_SEGMENT(env) + 1U : 1U);

		lb_store16(p->ip + LB_IP_CHECK, lb_csum_apply(lb_load16(p->ip + LB_IP_CHECK), lb_diff16(p->id_be, id_be)));
		lb_store16(p->ip + LB_IP_ID, id_be);
	}
	lb_direct_count(env, d, p, reply);
}

/* By how much a packet's TTL falls. */
lb_inline uint32_t lb_direct_hops(struct lb_env *env, const struct lb_directed *d, const struct lb_ip *p, uint32_t hop)
{
	const struct lb_server *server = d->flow.conn.word & LB_CONN_ONE_WAY ? lb_env_server(env, lb_conn_server(d->flow.conn.word))
									     : (const struct lb_server *)0;

	if (!server || p->ttl <= LB_TTL_PLACED)
		return hop;
	/* A packet that stays on the node may pass the loopback interface, where lb_hairpin_is_placed must know it. */
	return !hop || LB_PEEK(server->is_director) ? p->ttl - (uint32_t)LB_TTL_PLACED : hop;
}

/* lb_direct_forward_fast for any IPv4 packet that keeps its family. */
lb_inline void lb_direct_forward(struct lb_env *env, const struct lb_ip *p, struct lb_directed *d, bool reply, uint32_t hop,
				 struct lb_verdict *v)
{
	lb_direct_forward_fast(env, p, d, reply, lb_direct_hops(env, d, p, hop), v);
	if (!p->icmp && !p->fragment_later)
		lb_datagram_count(env, d, !p->fragment_first);
}

/* The reason of LB_DIRECT_ICMP for a packet about which no error may be sent. */
lb_inline uint8_t lb_direct_unanswered(const struct lb_directed *d)
{
	if (d->icmp_mtu)
		return LB_REASON_DROP_TOO_BIG;
	return d->icmp_type == LB_ICMP_TIME_EXCEEDED ? LB_REASON_DROP_TTL : LB_REASON_DROP_NO_BACKEND;
}

/* Makes LB_DIRECT_ICMP a verdict for lb_write_icmp, or LB_DROP. */
lb_inline void lb_direct_answer(const struct lb_ip *p, const struct lb_directed *d, struct lb_verdict *v)
{
	lb_answer(p, d->icmp_type, d->icmp_code, d->icmp_mtu, d->reason, lb_direct_unanswered(d), v);
}

/* May LB_DIRECT_RESET be carried out by lb_write_reset? Else the packet is dropped. */
lb_inline bool lb_direct_may_reset(const struct lb_frame *frame, const struct lb_ip *p)
{
	return frame->data + LB_AT_L4 + LB_TCP_MIN <= frame->end && frame->data[LB_AT_IP] == LB_IP_PLAIN && !p->fragment_first;
}
#endif
