/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_LISTENER_H
#define FL_LBTABLES_MESH_LB_LISTENER_H
/*
 * Learns from a task's own SYN-ACKs what a SYN cookie's must say (lb_cookie.h).
 *
 * The task's kernel rebuilds a connection from the cookie's ACK, and assumes that the SYN-ACK had the window scale
 * that it would have chosen. That depends on sysctls and socket options that the data plane cannot read. It also takes
 * the client's window scale and SACK from the echoed timestamp, after subtracting a secret offset unless
 * net.ipv4.tcp_timestamps is 2. A SYN-ACK shows both: it has the scale, and without an offset its timestamp is this
 * machine's clock.
 */
#include "lbtables/lb_env.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/packet/lb_packet.h"

enum {
	/* In lb_flood_second's seconds. */
	LB_LISTENER_KNOWN_S = 2,
	LB_LISTENER_MEMORY_S = 60,
	/* A cookie's timestamp is up to 64 ms old, and lb_env_now_ns lags. */
	LB_LISTENER_CLOCK_SLACK_MS = 256,

	/* RFC 9293 section 3.2, RFC 2018, RFC 7323: kind << 8 | length. */
	LB_TCP_NOPS = 0x0101,
	LB_TCP_MSS = 0x0204,
	LB_TCP_SCALE = 0x0303,
	LB_TCP_SACK = 0x0402,
	LB_TCP_TIMESTAMPS = 0x080a,
	LB_TCP_END = 0,
	LB_TCP_NOP = 1,
	LB_TCP_WINDOW = 14, /* offset */
};

/* 1.07 s, for want of a division. */
lb_inline uint32_t lb_flood_second(uint64_t now_ns)
{
	return (uint32_t)(now_ns >> 30);
}

/* Linux's clock for TCP timestamps. */
lb_inline uint32_t lb_tcp_clock_ms(uint64_t now_ns)
{
	return (uint32_t)(now_ns / 1000000);
}

/* Stores only a change, so that CPUs keep sharing the cache line. */
lb_inline void lb_flood_note(uint32_t *field, uint32_t value)
{
	if (*field != value)
		*field = value;
}

lb_inline struct lb_syn_guard *lb_syn_guard_of(struct lb_floods *floods, uint32_t task)
{
	return &floods->guards[task % LB_SYN_GUARDS];
}

/* In the task's id: its listener answers by IPv6, with another MSS. */
enum { LB_LISTENER_IPV6 = LB_TASKS_MAX };

lb_inline uint32_t lb_listener_id(uint32_t task, uint16_t target_port_be)
{
	return task << 16 | target_port_be;
}

/* The entry may be another listener's: compare its id. */
lb_inline struct lb_listener *lb_listener_of(struct lb_floods *floods, uint32_t id)
{
	return &floods->listeners[lb_table_hash(0xd6e8feb86659fd93ULL, id) % LB_LISTENERS];
}

/* The fields of a SYN-ACK, as one argument of a BPF function. */
union lb_syn_ack {
	struct {
		uint16_t mss, window_be;
		uint8_t options; /* bits by enum lb_tcp_option */
		uint8_t scale;
	};
	uint64_t word;
};

lb_inline void lb_listener_update(struct lb_listener *listener, union lb_syn_ack seen, uint32_t now)
{
	/* A path MTU that the task has cached for one client must not shrink the segments of all. */
	if (seen.mss >= listener->mss || now >= listener->mss_until) {
		listener->mss = seen.mss;
		listener->mss_until = now + LB_LISTENER_MEMORY_S;
	}
	listener->window_be = seen.window_be;
	if (seen.options & 1 << LB_OPTION_SCALE)
		listener->scale = seen.scale;
	lb_barrier(); /* values before their times */
#pragma GCC unroll 4
	for (uint32_t i = 0; i < LB_OPTIONS; i++)
		if (seen.options >> i & 1)
			lb_release32(&listener->until[i], now + LB_LISTENER_KNOWN_S);
}

lb_cold int lb_listener_note(struct lb_env *env, uint32_t id, uint64_t syn_ack, uint32_t timestamp_ms)
{
	struct lb_floods *floods = env ? lb_env_floods(env) : (struct lb_floods *)0;
	const union lb_syn_ack seen = {.word = syn_ack};
	struct lb_listener *listener;
	struct lb_syn_guard *guard;
	uint64_t now_ns;
	uint32_t now;

	if (!floods)
		return 0;
	now_ns = lb_env_now_ns(env);
	now = lb_flood_second(now_ns);
	guard = lb_syn_guard_of(floods, id >> 16);
	/* Noted before any flood and remembered, because some clients' offsets are near 0 by chance. */
	if (seen.options & 1 << LB_OPTION_TIMESTAMPS &&
	    timestamp_ms - lb_tcp_clock_ms(now_ns) + LB_LISTENER_CLOCK_SLACK_MS > 2 * LB_LISTENER_CLOCK_SLACK_MS)
		lb_flood_note(&guard->offset_until, now + LB_LISTENER_MEMORY_S);
	if (now >= guard->cookies_until)
		return 0;
	listener = lb_listener_of(floods, id);
	if (listener->id != id || now > listener->until[LB_OPTION_MSS]) {
		if (now < listener->until[LB_OPTION_MSS]) /* another listener uses the entry */
			return 0;
		*listener = (struct lb_listener){.id = id};
	}
	lb_listener_update(listener, seen, now);
	return 0;
}

/*
 * A task sends a segment with SYN. Its kernel is this machine's, which writes options in one order:
 *
 *   | MSS | SACK or 2 NOPs | timestamps | NOP | scale |
 *   0     4                6            16    17      20
 *
 * Without timestamps a cookie carries nothing but the MSS.
 */
lb_inline void lb_listener_learn(struct lb_env *env, const struct lb_ip *p, const uint8_t *end, uint32_t task)
{
	const uint8_t *tcp = p->ip + (p->ipv6 ? LB_IP6_LEN : LB_IP_MIN), *options = tcp + LB_TCP_MIN;
	union lb_syn_ack seen = {.options = 1 << LB_OPTION_MSS};
	uint32_t length, timestamp_ms = 0;

	if (!(p->tcp_flags & LB_TCP_ACK) || options + 4 > end ||
	    (p->ipv6 ? p->ip[LB_IP6_NEXT] != LB_PROTO_TCP : p->ip[0] != LB_IP_PLAIN))
		return;
	length = (uint32_t)(tcp[LB_TCP_OFFSET] >> 4) * 4 - LB_TCP_MIN;
	if (length < 4 || lb_load16(options) != LB_BE16(LB_TCP_MSS))
		return;
	seen.mss = lb_swap16(lb_load16(options + 2));
	seen.window_be = lb_load16(tcp + LB_TCP_WINDOW);
	if (length >= 16 && options + 16 <= end && lb_load16(options + 6) == LB_BE16(LB_TCP_TIMESTAMPS) &&
	    (lb_load16(options + 4) == LB_BE16(LB_TCP_SACK) || lb_load16(options + 4) == LB_TCP_NOPS)) {
		timestamp_ms = LB_BE32(lb_load32(options + 8));
		seen.options |= 1 << LB_OPTION_TIMESTAMPS;
		if (options[4] != LB_TCP_NOP)
			seen.options |= 1 << LB_OPTION_SACK;
		if (length >= 20 && options + 20 <= end && lb_load16(options + 17) == LB_TCP_SCALE) {
			seen.options |= 1 << LB_OPTION_SCALE;
			seen.scale = options[19];
		}
	}
	lb_listener_note(env, lb_listener_id(task, p->sport_be), seen.word, timestamp_ms);
}
#endif
