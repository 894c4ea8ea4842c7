/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_SYN_H
#define FL_LBTABLES_PACKET_LB_SYN_H
/*
 * Reads a SYN's options, and makes a SYN cookie's SYN-ACK of its headers (struct lb_syn).
 *
 * The SYN-ACK has only options that the SYN offered, and is padded to the SYN's length. It therefore amplifies no
 * flood, and its TCP header stays in place, which tc needs: it cannot grow a packet that the NIC marked as tunnelled,
 * nor move a checksum that is left to the NIC.
 */
#include "lbtables/mesh/lb_listener.h"

enum {
	LB_SYN_OPTIONS_MAX = 40,
	LB_SYN_MSS_DEFAULT = 536, /* RFC 9293 section 3.7.1 */
	LB_SYN_SCALE_MAX = 14,    /* RFC 7323 section 2.3 */
	LB_SYN_ACK_TTL = 63,      /* as a task's, after this node's hop */

	/* The low bits of the timestamp, as Linux's net/ipv4/syncookies.c decodes them. Bit 5 would mean ECN. */
	LB_STAMP_NO_SCALE = 0x0f,
	LB_STAMP_SACK = 0x10,
	LB_STAMP_STEP = 0x40,
};

/* n, or 0 outside the bounds. Linux 6.1's verifier needs both comparisons on this very register; clang would make
 * them one, on a copy. */
lb_inline uint64_t lb_syn_within(uint64_t n, uint64_t min, uint64_t max)
{
	__asm__ __volatile__("" : "+r"(n));
	if (n > max)
		return 0;
	__asm__ __volatile__("" : "+r"(n));
	if (n < min)
		return 0;
	__asm__ __volatile__("" : "+r"(n));
	return n;
}

/* Notes the option at this offset among the options. Returns the next one's offset. */
lb_cold uint32_t lb_syn_option(struct lb_syn *syn, uint32_t at)
{
	const uint8_t *option;
	uint32_t head, next;

	if (!syn || at >= LB_SYN_OPTIONS_MAX)
		return LB_SYN_OPTIONS_MAX;
	option = syn->headers + LB_IP_MIN + LB_TCP_MIN + lb_syn_within(at, 1, LB_SYN_OPTIONS_MAX - 1);
	if (option[0] == LB_TCP_NOP)
		return at + 1;
	head = lb_swap16(lb_load16(option));
	next = at + option[1];
	if (option[0] == LB_TCP_END || option[1] < 2 || LB_IP_MIN + LB_TCP_MIN + next > syn->length)
		return LB_SYN_OPTIONS_MAX;
	if (head == LB_TCP_MSS) {
		syn->options |= 1 << LB_OPTION_MSS;
		syn->mss = lb_swap16(lb_load16(option + 2));
	} else if (head == LB_TCP_SCALE) {
		syn->options |= 1 << LB_OPTION_SCALE;
		syn->scale = option[2] < LB_SYN_SCALE_MAX ? option[2] : LB_SYN_SCALE_MAX;
	} else if (head == LB_TCP_SACK) {
		syn->options |= 1 << LB_OPTION_SACK;
	} else if (head == LB_TCP_TIMESTAMPS) {
		syn->options |= 1 << LB_OPTION_TIMESTAMPS;
		syn->timestamp_be = lb_load32(option + 2);
	}
	return next;
}

/* Fills *syn from the packet at this offset of the frame. 0: it has IP options, or is cut short. */
lb_cold int lb_syn_read(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_syn *syn, uint32_t offset)
{
	enum { FIXED = LB_IP_MIN + LB_TCP_MIN };
	uint64_t length;

	if (!env || !syn || lb_env_read(env, hook, offset, syn->headers, FIXED) ||
	    (!LB_ENV_IPV6(env) && syn->headers[0] != LB_IP_PLAIN))
		return 0;
	length = (uint64_t)(syn->headers[LB_IP_MIN + LB_TCP_OFFSET] >> 4) * 4 - LB_TCP_MIN;
	syn->length = (uint8_t)(FIXED + length);
	syn->options = 0;
	syn->mss = LB_SYN_MSS_DEFAULT;
	if (!length)
		return 1;
	length = lb_syn_within(length, 4, LB_SYN_OPTIONS_MAX);
	if (!length || lb_env_read(env, hook, offset + FIXED, syn->headers + FIXED, (uint32_t)length))
		return 0;
	for (uint32_t i = 0, at = 0; i < LB_SYN_OPTIONS_MAX && FIXED + at < syn->length; i++)
		at = lb_syn_option(syn, at);
	/* The task's kernel learns of scale and SACK from the timestamp alone. */
	if (!(syn->options & 1 << LB_OPTION_TIMESTAMPS))
		syn->options &= 1 << LB_OPTION_MSS;
	return 1;
}

/* syn->length as a helper's size. 0: it is none. */
lb_inline uint64_t lb_syn_length(const struct lb_syn *syn)
{
	return lb_syn_within(syn->length, LB_IP_MIN + LB_TCP_MIN, sizeof(syn->headers));
}

/* Not later than the task's next timestamp, or the client would discard that segment (RFC 7323 section 5). */
lb_inline uint32_t lb_syn_stamp(const struct lb_syn *syn, uint32_t now_ms)
{
	const uint32_t bits = (syn->options & 1 << LB_OPTION_SCALE ? syn->scale : LB_STAMP_NO_SCALE) |
			      (syn->options & 1 << LB_OPTION_SACK ? LB_STAMP_SACK : 0U);

	return now_ms - (now_ms - bits) % LB_STAMP_STEP;
}

lb_inline void lb_syn_write_options(struct lb_syn *syn, const struct lb_listener *listener, uint32_t now_ms)
{
	uint8_t *at = syn->headers + LB_IP_MIN + LB_TCP_MIN;

	__builtin_memset(at, LB_TCP_END, LB_SYN_OPTIONS_MAX);
	if (syn->options & 1 << LB_OPTION_MSS) {
		lb_store32(at, LB_BE32((uint32_t)LB_TCP_MSS << 16 | listener->mss));
		at += 4;
	}
	if (syn->options & 1 << LB_OPTION_SACK) {
		lb_store16(at, LB_BE16(LB_TCP_SACK));
		at += 2;
	}
	if (syn->options & 1 << LB_OPTION_TIMESTAMPS) {
		lb_store16(at, LB_BE16(LB_TCP_TIMESTAMPS));
		lb_store32(at + 2, LB_BE32(lb_syn_stamp(syn, now_ms)));
		lb_store32(at + 6, syn->timestamp_be);
		at += 10;
	}
	/* The other options have even lengths, so the SYN had a byte of padding too. */
	if (syn->options & 1 << LB_OPTION_SCALE)
		lb_store32(at, LB_BE32((uint32_t)LB_TCP_NOP << 24 | LB_TCP_SCALE << 8 | (listener->scale & 0xff)));
}

lb_inline uint64_t lb_syn_sum(const uint8_t *bytes, uint32_t words)
{
	uint64_t sum = 0;

#pragma GCC unroll 10
	for (uint32_t i = 0; i < words; i++)
		sum += lb_load32(bytes + (uint64_t)4 * i);
	return sum;
}

/* Turns the SYN's headers into the SYN-ACK's. With LB_ENV_SKB the TCP checksum is left 0. */
lb_inline void lb_syn_answer(struct lb_syn *syn, const struct lb_listener *listener, uint32_t now_ms)
{
	uint8_t *ip = syn->headers, *tcp = ip + LB_IP_MIN;
	const uint32_t client_be = lb_load32(ip + LB_IP_SADDR), ports = lb_load32(tcp);
	const uint32_t tcp_length = syn->length - (uint32_t)LB_IP_MIN;

	lb_store32(ip, LB_BE32((uint32_t)LB_IP_PLAIN << 24 | syn->length));
	lb_store32(ip + LB_IP_ID, (uint32_t)LB_IP_DF_BE << 16);
	lb_store32(ip + LB_IP_TTL, LB_SYN_ACK_TTL | LB_PROTO_TCP << 8);
	lb_store32(ip + LB_IP_SADDR, lb_load32(ip + LB_IP_DADDR));
	lb_store32(ip + LB_IP_DADDR, client_be);
	lb_store16(ip + LB_IP_CHECK, (uint16_t)~lb_fold(lb_syn_sum(ip, LB_IP_MIN / 4)));
	lb_store32(tcp, ports << 16 | ports >> 16);
	lb_store32(tcp + LB_TCP_ACK_SEQ, LB_BE32(LB_BE32(lb_load32(tcp + LB_TCP_SEQ)) + 1));
	lb_store32(tcp + LB_TCP_SEQ, LB_BE32(syn->query.cookie));
	tcp[LB_TCP_OFFSET] &= 0xf0;
	tcp[LB_TCP_FLAGS] = LB_TCP_SYN | LB_TCP_ACK;
	lb_store16(tcp + LB_TCP_WINDOW, listener->window_be);
	lb_store32(tcp + LB_TCP_CHECK, 0);
	lb_syn_write_options(syn, listener, now_ms);
	syn->pseudo_sum = lb_fold(lb_syn_sum(ip + LB_IP_SADDR, 2) + LB_BE32(LB_PROTO_TCP << 16 | tcp_length));
	syn->tcp_sum = lb_fold(lb_syn_sum(tcp, (LB_TCP_MIN + 20) / 4)); /* zeros follow */
	if (!LB_ENV_SKB)
		lb_store16(tcp + LB_TCP_CHECK, (uint16_t)~lb_fold32((uint32_t)syn->pseudo_sum + syn->tcp_sum));
}
#endif
