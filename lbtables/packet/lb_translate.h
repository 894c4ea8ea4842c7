/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_TRANSLATE_H
#define FL_LBTABLES_PACKET_LB_TRANSLATE_H
/*
 * Stateless translation between IPv6 and IPv4 (RFC 7915), after the decision has rewritten ports and hop limit. Both
 * functions read the packet behind the frame's Ethernet header, and write this CPU's front. They return 0 for a packet that
 * has no translation. An ICMP error keeps 8 bytes of the quoted transport header.
 */
#include "lbtables/packet/lb_answer6.h"

/* fragment_be: flags and offset. */
lb_inline void lb_write_ip4(uint8_t *ip, uint8_t tos, uint32_t total, uint16_t id_be, uint16_t fragment_be, uint8_t ttl,
			    uint8_t proto, uint32_t saddr_be, uint32_t daddr_be)
{
	lb_store32(ip, LB_BE32((uint32_t)LB_IP_PLAIN << 24 | (uint32_t)tos << 16 | total));
	lb_store32(ip + LB_IP_ID, (uint32_t)fragment_be << 16 | id_be);
	lb_store32(ip + LB_IP_TTL, (uint32_t)proto << 8 | ttl);
	lb_store32(ip + LB_IP_SADDR, saddr_be);
	lb_store32(ip + LB_IP_DADDR, daddr_be);
	lb_store16(ip + LB_IP_CHECK, (uint16_t)~lb_fold(lb_syn_sum(ip, LB_IP_MIN / 4)));
}

/* The longest IPv4 fragment that passes any path as an IPv6 one. */
enum { LB_FRAGMENT4_MAX = LB_MTU6_MIN - LB_IP6_GROWTH - LB_FRAGMENT6_LEN };

/* How much longer a packet is as IPv6. */
lb_inline uint32_t lb_packet_growth(bool is_fragment)
{
	return LB_IP6_GROWTH + (is_fragment ? LB_FRAGMENT6_LEN : 0U);
}

/* How much longer any packet of this protocol may be as IPv6, which an MTU must allow for. TCP sends no fragments. */
lb_inline uint32_t lb_translation_growth(uint32_t proto)
{
	return lb_packet_growth(proto != LB_PROTO_TCP);
}

/*
 * Must a packet be fragmented to LB_FRAGMENT4_MAX before its translation (RFC 7915 section 4)? It is UDP without DF. No IPv6 router
 * will fragment it, and its sender may heed no error: some kernels take no MTU below 1,280.
 */
lb_inline bool lb_translation_needs_cut(uint32_t total, bool is_fragment)
{
	return total + lb_packet_growth(is_fragment) > LB_MTU6_MIN;
}

/* The ICMP type << 8 | code for an ICMPv6 error (RFC 7915 section 5.2); 0: there is none. */
lb_inline uint32_t lb_icmp4_kind(uint32_t type, uint32_t code)
{
	enum { NO_HOST = 1, HOST_PROHIBITED = 10 };

	if (type == LB_ICMP6_TOO_BIG)
		return LB_ICMP_UNREACHABLE << 8 | LB_ICMP_NEEDS_FRAGMENTING;
	if (type == LB_ICMP6_TIME_EXCEEDED)
		return LB_ICMP_TIME_EXCEEDED << 8 | code;
	if (type != LB_ICMP6_UNREACHABLE)
		return 0;
	if (code == LB_ICMP6_NO_PORT)
		return LB_ICMP_UNREACHABLE << 8 | LB_ICMP_PORT_UNREACHABLE;
	return LB_ICMP_UNREACHABLE << 8 | (code == LB_ICMP6_PROHIBITED ? HOST_PROHIBITED : NO_HOST);
}

/* The front replaces the IP headers alone. header: its length; first: the transport header follows. */
lb_inline void lb_front_translates(struct lb_front *front, uint32_t header, uint32_t replaces, uint32_t proto, bool first,
				   uint64_t addr_diff)
{
	front->length = (uint16_t)header;
	front->replaces = (uint16_t)replaces;
	front->ends = false;
	front->udp = proto == LB_PROTO_UDP;
	front->l4_check = first ? (uint16_t)(header + (front->udp ? LB_UDP_CHECK : LB_TCP_CHECK)) : 0;
	front->addr_diff = lb_fold(addr_diff);
}

lb_inline int lb_error_to_ipv4(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_packet6 *p6, uint8_t ttl, uint32_t saddr_be,
			       uint32_t daddr_be)
{
	enum { LENGTH = LB_IP_MIN + LB_ICMP_LEN + LB_ICMP_QUOTE };
	const uint32_t at = LB_ETH_LEN + (uint32_t)p6->header;
	uint8_t *icmp = p6->front.bytes + LB_IP_MIN, *quote = icmp + LB_ICMP_LEN;
	uint32_t kind, mtu, payload;

	if (lb_env_read(env, hook, at, icmp, LB_ICMP_LEN + 8) ||
	    lb_env_read(env, hook, at + LB_ICMP_LEN + p6->quoted_header, quote + LB_IP_MIN, 8))
		return 0;
	kind = lb_icmp4_kind(icmp[0], icmp[LB_ICMP_CODE]);
	mtu = LB_BE32(lb_load32(icmp + 4));
	/* RFC 8201 section 4: an MTU below the minimum is discarded. */
	if (!kind || (icmp[0] == LB_ICMP6_TOO_BIG && (mtu < LB_MTU6_MIN || mtu > UINT16_MAX)))
		return 0;
	mtu = icmp[0] == LB_ICMP6_TOO_BIG ? mtu - lb_translation_growth(p6->quoted_proto) : 0;
	payload = lb_swap16(lb_load16(quote + LB_IP6_PAYLOAD)) + (uint32_t)LB_IP6_LEN - p6->quoted_header;
	lb_write_ip4(quote, 0, (uint16_t)(LB_IP_MIN + payload), 0, LB_IP_DF_BE, quote[LB_IP6_HOPS], p6->quoted_proto, daddr_be,
		     saddr_be);
	lb_store32(icmp, LB_BE32(kind << 16));
	lb_store32(icmp + 4, LB_BE32(mtu));
	lb_store16(icmp + LB_ICMP_CHECK, (uint16_t)~lb_fold(lb_syn_sum(icmp, (LB_ICMP_LEN + LB_ICMP_QUOTE) / 4)));
	lb_write_ip4(p6->front.bytes, 0, LENGTH, 0, LB_IP_DF_BE, ttl, LB_PROTO_ICMP, saddr_be, daddr_be);
	lb_front_ends(&p6->front, LENGTH, LENGTH + 2 * LB_IP6_GROWTH);
	return 1;
}

/* For the packet that lb_parse6 has read. Its extension headers are left out. */
lb_cold int lb_to_ipv4(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t saddr_be, uint32_t daddr_be)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint16_t fragment_be = LB_IP_DF_BE;
	struct lb_frame frame;
	const uint8_t *ip;

	if (!p6 || !p6->valid)
		return 0;
	frame = lb_env_frame(env, hook);
	ip = frame.data + LB_ETH_LEN;
	if (ip + LB_IP6_LEN > frame.end)
		return 0;
	if (p6->quoted_header)
		return lb_error_to_ipv4(env, hook, p6, ip[LB_IP6_HOPS], saddr_be, daddr_be);
	if (p6->fragment_be)
		fragment_be =
		    lb_swap16(lb_swap16(p6->fragment_be) >> 3) | (p6->fragment_be & LB_FRAGMENT6_MORE_BE ? LB_IP_MF_BE : 0);
	lb_write_ip4(p6->front.bytes, lb_traffic_class(ip), (uint32_t)(LB_IP_MIN + p6->total - p6->header),
		     (uint16_t)(p6->fragment_id_be >> 16), fragment_be, ip[LB_IP6_HOPS], p6->proto, saddr_be, daddr_be);
	lb_front_translates(&p6->front, LB_IP_MIN, p6->header, p6->proto, !(p6->fragment_be & LB_FRAGMENT6_OFFSET_BE),
			    (uint64_t)(uint16_t)~lb_fold(lb_syn_sum(ip + LB_IP6_SADDR, 8)) + saddr_be + daddr_be);
	return 1;
}

lb_inline int lb_error_to_ipv6(struct lb_packet6 *p6, const uint8_t *ip, const uint8_t *end)
{
	enum { LENGTH = LB_ICMP_LEN + LB_IP6_LEN + 8 };
	const uint8_t *old = ip + LB_IP_MIN, *old_quote = old + LB_ICMP_LEN;
	uint8_t *icmp = p6->front.bytes + LB_IP6_LEN, *quote = icmp + LB_ICMP_LEN;
	uint32_t kind, mtu;

	if (ip[0] != LB_IP_PLAIN || old_quote + LB_ICMP_QUOTE > end || old_quote[0] != LB_IP_PLAIN)
		return 0;
	kind = lb_icmp6_kind(old[0], old[LB_ICMP_CODE]);
	if (!kind)
		return 0;
	mtu = lb_swap16(lb_load16(old + LB_ICMP_MTU)) + (uint32_t)LB_IP6_GROWTH;
	__builtin_memset(quote + LB_IP6_LEN, 0, LB_QUOTE6_MAX - LB_IP6_LEN);
	lb_store32(icmp, LB_BE32(kind << 16));
	lb_store32(icmp + 4, kind >> 8 != LB_ICMP6_TOO_BIG ? 0 : LB_BE32(mtu < LB_MTU6_MIN ? LB_MTU6_MIN : mtu));
	lb_write_ip6(quote, 0, (uint16_t)(lb_swap16(lb_load16(old_quote + LB_IP_TOTAL)) - LB_IP_MIN), old_quote[LB_IP_PROTO],
		     old_quote[LB_IP_TTL], p6->client, p6->frontend);
	lb_store32(quote + LB_IP6_LEN, lb_load32(old_quote + LB_IP_MIN));
	lb_store32(quote + LB_IP6_LEN + 4, lb_load32(old_quote + LB_IP_MIN + 4));
	lb_finish_icmp6(&p6->front, LENGTH, ip[LB_IP_TTL], p6->frontend, p6->client);
	lb_front_ends(&p6->front, LB_IP6_LEN + LENGTH, LB_IP_MIN + LB_ICMP_LEN + LB_ICMP_QUOTE);
	return 1;
}

/* For a parsed IPv4 packet, from lb_packet6.frontend to lb_packet6.client. Its options are left out. The caller drops
 * UDP without a checksum. */
lb_cold int lb_to_ipv6(struct lb_env *env, LB_ENV_HOOK *hook)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint32_t header, payload, place, fragment;
	struct lb_frame frame;
	const uint8_t *ip;
	uint8_t *front;

	if (!p6)
		return 0;
	frame = lb_env_frame(env, hook);
	ip = frame.data + LB_ETH_LEN;
	if (ip + LB_IP_MIN > frame.end)
		return 0;
	if (ip[LB_IP_PROTO] == LB_PROTO_ICMP)
		return lb_error_to_ipv6(p6, ip, frame.end);
	front = p6->front.bytes;
	header = (ip[0] & 0xfU) * 4;
	place = lb_swap16(lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE));
	fragment = place ? LB_FRAGMENT6_LEN : 0;
	payload = lb_swap16(lb_load16(ip + LB_IP_TOTAL)) - header + fragment;
	lb_write_ip6(front, ip[LB_IP_TOS], payload, place ? LB_PROTO_FRAGMENT : ip[LB_IP_PROTO], ip[LB_IP_TTL], p6->frontend,
		     p6->client);
	lb_store32(front + LB_IP6_LEN, LB_BE32((uint32_t)ip[LB_IP_PROTO] << 24 | (uint16_t)(place << 3) | place >> 13));
	/* Several tasks share the frontend, and count their IDs alike. */
	lb_store32(front + LB_IP6_LEN + LB_FRAGMENT6_ID,
		   (uint32_t)lb_load16(ip + LB_IP_ID) << 16 | lb_fold32(lb_load32(ip + LB_IP_SADDR)));
	lb_front_translates(&p6->front, LB_IP6_LEN + fragment, header, ip[LB_IP_PROTO], !(uint16_t)(place << 3),
			    (uint16_t)~lb_fold(lb_syn_sum(ip + LB_IP_SADDR, 2)) + lb_syn_sum(front + LB_IP6_SADDR, 8));
	return 1;
}
#endif
