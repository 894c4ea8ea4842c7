/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_SEGMENT_H
#define FL_LBTABLES_DIRECTOR_LB_SEGMENT_H
/*
 * Reads a TCP header into struct lb_segment, and makes a whole segment of that copy: LB_DIRECT_EDIT. The edited segment has no
 * payload of the original, unless lb_segment_keep has asked for it. A target applies it before the translation, so it has the
 * family and ports that it arrived with.
 */
#include "lbtables/director/lb_conn.h"
#include "lbtables/packet/lb_syn.h"

enum { LB_TCP_PSH = 0x08, LB_TCP_STAMP_LEN = 10, LB_STRAY_SHIFT = 1 << 30 };

lb_inline void lb_segment_locate(struct lb_segment *s, const struct lb_ip *p)
{
	s->at = (uint16_t)(p->l4 - p->ip);
	s->total = p->total;
	s->ipv6 = p->ipv6;
	s->fragment = p->fragment_first;
	s->has_payload = p->has_payload;
	s->link = LB_ETH_LEN;
	s->numbers.flags = 0;
}

lb_inline uint32_t lb_segment_get(const struct lb_segment *s, uint32_t at)
{
	return LB_BE32(lb_load32(s->tcp + at));
}

lb_inline void lb_segment_put(struct lb_segment *s, uint32_t at, uint32_t number)
{
	lb_store32(s->tcp + at, LB_BE32(number));
}

lb_inline uint32_t lb_segment_payload(const struct lb_segment *s)
{
	return (uint32_t)s->total - s->at - s->length;
}

/* The offset of the sender's timestamp. The echoed one follows. */
lb_inline uint32_t lb_segment_stamp_at(const struct lb_segment *s)
{
	return (uint32_t)lb_syn_within(s->stamp_at, 1, LB_TCP_MAX) + 2;
}

/* Overwrites the option at this offset with NOPs. */
lb_inline void lb_segment_blank(struct lb_segment *s, uint32_t at, uint32_t length)
{
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_SYN_OPTIONS_MAX && i < length; i++)
		s->tcp[(at + i) % 64] = LB_TCP_NOP;
}

/* Notes the option at this offset, and returns the next one's. filters: it blanks all but the four that every host has. */
lb_cold uint32_t lb_segment_option(struct lb_segment *s, uint32_t at, uint32_t filters)
{
	uint32_t head, length;

	if (!s)
		return LB_TCP_MAX;
	head = lb_swap16(lb_load16(s->tcp + at % 64));
	length = head & 0xff;
	if (head >> 8 == LB_TCP_NOP)
		return at + 1;
	if (head >> 8 == LB_TCP_END || length < 2 || at + length > s->length)
		return LB_TCP_MAX;
	if (head == LB_TCP_TIMESTAMPS && (!s->stamp_at || s->stamp_at == at))
		s->stamp_at = (uint8_t)at;
	else if (filters && head != LB_TCP_MSS && head != LB_TCP_SCALE && head != LB_TCP_SACK)
		lb_segment_blank(s, at, length);
	return at + length;
}

lb_cold int lb_segment_options(struct lb_segment *s, uint32_t filters)
{
	LB_NO_UNROLL
	for (uint32_t i = 0, at = LB_TCP_MIN; s && i < LB_SYN_OPTIONS_MAX && at < s->length; i++)
		at = lb_segment_option(s, at, filters);
	return 0;
}

/* Reads all numbers but the timestamp. */
lb_inline void lb_numbers_read(struct lb_numbers *n, const uint8_t *tcp, uint32_t payload)
{
	n->seq = LB_BE32(lb_load32(tcp + LB_TCP_SEQ));
	n->ack = LB_BE32(lb_load32(tcp + LB_TCP_ACK_SEQ));
	n->payload = (uint16_t)payload;
	n->flags = tcp[LB_TCP_FLAGS];
}

/* length: the segment's. */
lb_inline uint32_t lb_tcp_payload(const uint8_t *tcp, uint32_t length)
{
	return length - (tcp[LB_TCP_OFFSET] >> 4) * 4U;
}

/*
 * Reads the numbers in place, if the options begin as in RFC 7323's appendix A or in Linux's SYN, or have no room for a
 * timestamp. False: it takes lb_segment_read.
 */
lb_inline bool lb_numbers_glance(struct lb_numbers *n, const uint8_t *tcp, const uint8_t *end, uint32_t length)
{
	const uint8_t *options = tcp + LB_TCP_MIN;
	const uint32_t room = (tcp[LB_TCP_OFFSET] >> 4) * 4U - LB_TCP_MIN;

	n->is_stamped = room >= LB_TCP_STAMP_LEN;
	if (n->is_stamped) {
		if (options + 12 > end)
			return false;
		if (lb_load32(options) == LB_BE32(LB_TCP_NOP << 24 | LB_TCP_NOP << 16 | LB_TCP_TIMESTAMPS))
			n->stamp = LB_BE32(lb_load32(options + 4));
		else if (room >= 16 && lb_load16(options) == LB_BE16(LB_TCP_MSS) &&
			 lb_load32(options + 4) == LB_BE32(LB_TCP_SACK << 16 | LB_TCP_TIMESTAMPS))
			n->stamp = LB_BE32(lb_load32(options + 8));
		else
			return false;
	}
	lb_numbers_read(n, tcp, lb_tcp_payload(tcp, length));
	return true;
}

/* After lb_segment_locate. 0: the header is cut short. */
lb_cold int lb_segment_read(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_segment *s)
{
	uint64_t length;

	if (!env || !s)
		return 0;
	length = (uint64_t)s->total - s->at;
	length = lb_syn_within(length < LB_TCP_MAX ? length : LB_TCP_MAX, LB_TCP_MIN, LB_TCP_MAX);
	s->length = s->stamp_at = 0;
	s->kept = 0;
	if (!length || lb_env_read(env, hook, s->link + (uint32_t)s->at, s->tcp, (uint32_t)length))
		return 0;
	if ((s->tcp[LB_TCP_OFFSET] >> 4) * 4U > length)
		return 0;
	s->length = (uint8_t)((s->tcp[LB_TCP_OFFSET] >> 4) * 4);
	lb_segment_options(s, false);
	lb_numbers_read(&s->numbers, s->tcp, lb_segment_payload(s));
	s->numbers.is_stamped = s->stamp_at;
	s->numbers.stamp = lb_segment_get(s, lb_segment_stamp_at(s));
	return 1;
}

/* Sends a server's edited segment back to it: flow becomes a translation that swaps the addresses and ports. */
lb_inline void lb_segment_turn(const struct lb_segment *s, struct lb_conn *flow)
{
	flow->to_addrs = lb_swap_addrs(flow->addrs);
	flow->to_ports = lb_swap_ports(flow->ports);
	flow->word = (flow->word & ~(uint64_t)(LB_CONN_REPLY | LB_CONN_IPV6)) | (s->ipv6 ? LB_CONN_IPV6 : 0);
}

/*
 * Turns a server's answer to a SYN into an ACK that its client cannot accept. The client resets it and stays in SYN-SENT
 * (RFC 9293 section 3.10.7.3). Linux then repeats its first SYN at once, and other hosts after their timeout.
 */
lb_inline void lb_segment_make_stray(struct lb_segment *s)
{
	s->tcp[LB_TCP_FLAGS] = LB_TCP_ACK;
	lb_segment_put(s, LB_TCP_SEQ, 0);
	lb_segment_put(s, LB_TCP_ACK_SEQ, s->numbers.ack + LB_STRAY_SHIFT);
}

lb_cold uint32_t lb_segment_sum(const struct lb_segment *s)
{
	uint64_t sum = 0;

	LB_NO_UNROLL
	for (uint64_t i = 0; s && i < sizeof(s->tcp) && i < s->length; i += 4)
		sum += lb_load32(s->tcp + i);
	return lb_fold(sum);
}

/* Before any edit: the payload is to follow the edited bytes. Its checksum is only adjusted, so that damage still shows. */
lb_inline void lb_segment_keep(struct lb_segment *s)
{
	s->kept = (uint16_t)lb_segment_payload(s);
	s->tcp_sum = (uint16_t)lb_segment_sum(s);
}

/* Completes the IP header and the checksums of an edited segment. With LB_ENV_SKB the target applies the sums. */
lb_cold int lb_segment_finish(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_segment *s)
{
	uint16_t old_length_be, total_be;
	uint64_t pseudo;

	if (!env || !s || s->fragment || lb_env_read(env, hook, s->link, s->ip, LB_IP6_LEN))
		return 0;
	old_length_be = lb_swap16((uint16_t)(s->total - s->at));
	s->total = (uint16_t)(s->at + s->length + s->kept);
	total_be = lb_swap16(s->total);
	if (s->ipv6) {
		lb_store16(s->ip + LB_IP6_PAYLOAD, lb_swap16((uint16_t)(s->total - LB_IP6_LEN)));
		pseudo = lb_syn_sum(s->ip + LB_IP6_SADDR, 8);
	} else {
		lb_store16(s->ip + LB_IP_CHECK,
			   lb_csum_apply(lb_load16(s->ip + LB_IP_CHECK), lb_diff16(lb_load16(s->ip + LB_IP_TOTAL), total_be)));
		lb_store16(s->ip + LB_IP_TOTAL, total_be);
		pseudo = lb_syn_sum(s->ip + LB_IP_SADDR, 2);
	}
	if (s->kept) {
		s->pseudo_sum = lb_fold(lb_diff16(old_length_be, lb_swap16((uint16_t)(s->total - s->at))));
		s->tcp_sum = lb_fold(lb_diff16(s->tcp_sum, (uint16_t)lb_segment_sum(s)));
	} else {
		lb_store16(s->tcp + LB_TCP_CHECK, 0);
		s->pseudo_sum = lb_fold(pseudo + LB_BE32((uint32_t)LB_PROTO_TCP << 16 | s->length));
		s->tcp_sum = (uint16_t)lb_segment_sum(s);
	}
	if (!LB_ENV_SKB)
		lb_store16(s->tcp + LB_TCP_CHECK,
			   lb_csum_apply(lb_load16(s->tcp + LB_TCP_CHECK), (uint64_t)s->pseudo_sum + s->tcp_sum));
	return 1;
}

/* The length of the TCP header, without what an edit has put behind it. */
lb_inline uint32_t lb_segment_header(const struct lb_segment *s)
{
	return (s->tcp[LB_TCP_OFFSET] >> 4) * 4U;
}

#ifndef __bpf__
/* The bytes by which a frame of this length has to grow at its front for lb_segment_write. A kept payload stays in its place. */
lb_inline uint32_t lb_segment_growth(const struct lb_segment *s, uint32_t length)
{
	if (s->kept)
		return s->length - lb_segment_header(s);
	return LB_ETH_LEN + (uint32_t)s->total > length ? LB_ETH_LEN + s->total - length : 0;
}

/* Writes the frame that lies at `from` to `to`, with the edited segment. */
lb_inline void lb_segment_write(const struct lb_segment *s, uint8_t *to, const uint8_t *from)
{
	__builtin_memmove(to, from, LB_ETH_LEN + (uint32_t)s->at);
	__builtin_memcpy(to + LB_ETH_LEN, s->ip, LB_IP_MIN);
	__builtin_memcpy(to + LB_ETH_LEN + s->at, s->tcp, s->length);
}
#endif
#endif
