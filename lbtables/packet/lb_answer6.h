/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_ANSWER6_H
#define FL_LBTABLES_PACKET_LB_ANSWER6_H
/* The IPv6 packets that the data plane sends itself, each as a front (struct lb_front) for the packet that it answers. */
#include "lbtables/packet/lb_packet6.h"
#include "lbtables/packet/lb_reset.h"
#include "lbtables/packet/lb_syn.h"

lb_inline void lb_write_ip6(uint8_t *ip, uint8_t tos, uint32_t payload, uint8_t proto, uint8_t hops, struct lb_addr6 from,
			    struct lb_addr6 to)
{
	lb_store32(ip, LB_BE32(6U << 28 | (uint32_t)tos << 20));
	lb_store32(ip + LB_IP6_PAYLOAD, LB_BE32(payload << 16 | (uint32_t)proto << 8 | hops));
	lb_addr6_store(ip + LB_IP6_SADDR, from);
	lb_addr6_store(ip + LB_IP6_DADDR, to);
}

/* RFC 8200 section 8.1, of a header without extensions. */
lb_inline uint64_t lb_pseudo_sum6(const uint8_t *ip)
{
	return lb_syn_sum(ip + LB_IP6_SADDR, 8) + lb_load16(ip + LB_IP6_PAYLOAD) + ((uint32_t)ip[LB_IP6_NEXT] << 8);
}

/* The front is the whole new packet. */
lb_inline void lb_front_ends(struct lb_front *front, uint32_t length, uint32_t replaces)
{
	front->length = (uint16_t)length;
	front->replaces = (uint16_t)replaces;
	front->ends = true;
	front->l4_check = 0;
}

/* The sum of a front from this offset, a multiple of 4, on. Zeros follow the packet. */
lb_inline uint64_t lb_front_sum(const struct lb_front *front, uint32_t from)
{
	uint64_t sum = 0;

	LB_NO_UNROLL
	for (uint32_t at = from; at < sizeof(front->bytes); at += 4)
		sum += lb_load32(front->bytes + at);
	return sum;
}

/* Completes an ICMPv6 message of this length, whose checksum field is 0. */
lb_inline void lb_finish_icmp6(struct lb_front *front, uint32_t length, uint8_t hops, struct lb_addr6 from, struct lb_addr6 to)
{
	lb_write_ip6(front->bytes, 0, length, LB_PROTO_ICMP6, hops, from, to);
	lb_store16(front->bytes + LB_IP6_LEN + LB_ICMP_CHECK,
		   (uint16_t)~lb_fold(lb_pseudo_sum6(front->bytes) + lb_front_sum(front, LB_IP6_LEN)));
}

/* The ICMPv6 type << 8 | code for an ICMP error (RFC 7915 section 4.2); 0: there is none. */
lb_inline uint32_t lb_icmp6_kind(uint32_t type, uint32_t code)
{
	enum { NO_PROTOCOL = 2, NETWORK_PROHIBITED = 9, HOST_PROHIBITED = 10, PROHIBITED = 13 };

	if (type == LB_ICMP_TIME_EXCEEDED)
		return LB_ICMP6_TIME_EXCEEDED << 8 | code;
	if (type != LB_ICMP_UNREACHABLE || code == NO_PROTOCOL)
		return 0;
	if (code == LB_ICMP_NEEDS_FRAGMENTING)
		return LB_ICMP6_TOO_BIG << 8;
	if (code == NETWORK_PROHIBITED || code == HOST_PROHIBITED || code == PROHIBITED)
		return LB_ICMP6_UNREACHABLE << 8 | LB_ICMP6_PROHIBITED;
	return LB_ICMP6_UNREACHABLE << 8 | (code == LB_ICMP_PORT_UNREACHABLE ? LB_ICMP6_NO_PORT : 0);
}

/*
 * The kernel may still write the checksum of an skb's TCP or UDP header, which now lies in the quote. If the header sums
 * up to 0 with that field 0, the kernel writes 0 again. The window or the length, which no receiver of an error reads,
 * makes it so.
 */
lb_inline void lb_close_quoted_checksum(struct lb_front *front, bool udp)
{
	enum { L4 = LB_IP6_LEN + LB_ICMP_LEN + LB_IP6_LEN };
	uint8_t *spare = front->bytes + L4 + (udp ? LB_UDP_LENGTH : LB_TCP_WINDOW);

	lb_store32(spare, 0); /* the checksum follows it in both */
	lb_store16(spare, (uint16_t)~lb_fold(lb_front_sum(front, L4)));
}

/* LB_ICMP as ICMPv6, about the packet at that offset of the frame. kind: lb_icmp6_kind. 0: the packet is to be dropped. */
lb_cold int lb_make_icmp6(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t at, uint32_t kind, uint32_t mtu)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint8_t *icmp, *quote;
	uint64_t length;

	if (!p6)
		return 0;
	icmp = p6->front.bytes + LB_IP6_LEN;
	quote = icmp + LB_ICMP_LEN;
	__builtin_memset(quote + LB_IP6_LEN, 0, LB_QUOTE6_MAX - LB_IP6_LEN);
	length = lb_syn_within(p6->total < LB_QUOTE6_MAX ? p6->total : LB_QUOTE6_MAX, LB_IP6_LEN, LB_QUOTE6_MAX);
	if (!length || lb_env_read(env, hook, at, quote, (uint32_t)length))
		return 0;
	if (LB_ENV_SKB && p6->header == LB_IP6_LEN && (p6->proto == LB_PROTO_TCP || p6->proto == LB_PROTO_UDP))
		lb_close_quoted_checksum(&p6->front, p6->proto == LB_PROTO_UDP);
	lb_store32(icmp, LB_BE32(kind << 16));
	lb_store32(icmp + 4, LB_BE32(mtu));
	lb_finish_icmp6(&p6->front, (uint32_t)(LB_ICMP_LEN + length), 64, lb_addr6_load(quote + LB_IP6_DADDR),
			lb_addr6_load(quote + LB_IP6_SADDR));
	lb_front_ends(&p6->front, (uint32_t)(LB_IP6_LEN + LB_ICMP_LEN + length), (uint32_t)length);
	return 1;
}

/* The reset for a client's TCP segment at that offset, with the checksum of lb_write_reset. 0: it gets none. */
lb_cold int lb_make_reset6(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t at)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint8_t *ip, *tcp;
	uint32_t ports;
	uint16_t pseudo;

	if (!p6 || p6->proto != LB_PROTO_TCP || p6->fragment_be)
		return 0;
	ip = p6->front.bytes;
	tcp = ip + LB_IP6_LEN;
	if (lb_env_read(env, hook, at + p6->header, tcp, LB_TCP_MIN) || (tcp[LB_TCP_FLAGS] & LB_TCP_RST))
		return 0;
	lb_write_ip6(ip, 0, LB_TCP_MIN, LB_PROTO_TCP, 64, p6->frontend, p6->client);
	ports = lb_load32(tcp);
	lb_store32(tcp, ports << 16 | ports >> 16);
	lb_write_reset_numbers(tcp, (uint32_t)(p6->total - p6->header - (tcp[LB_TCP_OFFSET] >> 4) * 4));
	pseudo = lb_fold(lb_pseudo_sum6(ip));
	lb_store32(tcp + LB_TCP_CHECK, pseudo);
	lb_store16(tcp + LB_TCP_WINDOW, (uint16_t)~lb_fold(pseudo + lb_syn_sum(tcp, LB_TCP_MIN / 4)));
	lb_front_ends(&p6->front, LB_IP6_LEN + LB_TCP_MIN, p6->header + (uint32_t)LB_TCP_MIN);
	return 1;
}

/* Puts an IPv6 header before the TCP header that lb_syn_answer has made, and corrects syn's sums. */
lb_inline void lb_make_syn_ack6(struct lb_packet6 *p6, struct lb_syn *syn)
{
	enum { TCP_MAX = LB_TCP_MIN + LB_SYN_OPTIONS_MAX };
	const uint32_t length = syn->length - (uint32_t)LB_IP_MIN;
	uint8_t *ip = p6->front.bytes, *tcp = ip + LB_IP6_LEN;

#pragma GCC unroll 15
	for (uint32_t at = 0; at < TCP_MAX; at += 4)
		lb_store32(tcp + at, lb_load32(syn->headers + LB_IP_MIN + at));
	if (p6->translated && (syn->options & 1 << LB_OPTION_MSS))
		lb_store16(tcp + LB_TCP_MIN + 2, lb_swap16((uint16_t)(lb_swap16(lb_load16(tcp + LB_TCP_MIN + 2)) - LB_IP6_GROWTH)));
	lb_store16(tcp + LB_TCP_CHECK, 0);
	lb_write_ip6(ip, 0, length, LB_PROTO_TCP, LB_SYN_ACK_TTL, p6->frontend, p6->client);
	syn->pseudo_sum = lb_fold(lb_pseudo_sum6(ip));
	syn->tcp_sum = lb_fold(lb_syn_sum(tcp, TCP_MAX / 4));
	if (!LB_ENV_SKB)
		lb_store16(tcp + LB_TCP_CHECK, (uint16_t)~lb_fold32((uint32_t)syn->pseudo_sum + syn->tcp_sum));
	lb_front_ends(&p6->front, LB_IP6_LEN + length, LB_IP6_LEN + length);
}
#endif
