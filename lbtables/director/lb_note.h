/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_NOTE_H
#define FL_LBTABLES_DIRECTOR_LB_NOTE_H
/*
 * Writes what a packet shows into its flow: the time and the state into both entries, and a close into the port's lease.
 *
 * The client's entry always has the flow's time. In the middle of a connection a request writes only that one, because the server's
 * answer will write the other. It writes both once in LB_TICKS_LAG ticks, so the reply's entry lives that much longer.
 */
#include "lbtables/director/lb_close.h"

/* The state that a TCP segment adds to a flow in this state; word 0: to a new flow. */
lb_inline uint32_t lb_direct_state(uint32_t tcp_flags, uint64_t word)
{
	const bool reply = word & LB_CONN_REPLY;
	uint32_t state = reply ? LB_CONN_ANSWERED : 0;

	if (tcp_flags & LB_TCP_RST)
		return reply ? state | LB_CONN_RESET | LB_CONN_ABORTED : LB_CONN_RESET;
	if ((tcp_flags & (LB_TCP_FIN | LB_TCP_SYN)) == LB_TCP_FIN) /* a flow that is born closed would be scheduled twice */
		state |= reply ? LB_CONN_FIN_SERVER : LB_CONN_FIN_CLIENT;
	if (!reply && (tcp_flags & (LB_TCP_SYN | LB_TCP_ACK)) == LB_TCP_ACK && (word & (LB_CONN_ANSWERED | LB_CONN_ONE_WAY)))
		state |= LB_CONN_ESTABLISHED;
	if (!reply && !(word & LB_CONN_ANSWERED) && (tcp_flags & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_FIN)) == LB_TCP_SYN)
		state |= LB_CONN_AWAITED;
	return state;
}

/* Is this a segment in the middle of a connection? */
lb_inline bool lb_is_plainly_open(uint64_t word, uint32_t tcp_flags)
{
	return !(((word ^ LB_CONN_ESTABLISHED) & (LB_CONN_ESTABLISHED | LB_CONN_FIN_SERVER | LB_CONN_RESET | LB_CONN_AWAITED)) |
		 (tcp_flags & (LB_TCP_SYN | LB_TCP_FIN | LB_TCP_RST)));
}

/* For such a segment, or a datagram that changes no state: does the new time go into this entry alone? */
lb_inline bool lb_note_is_alone(struct lb_env *env, const struct lb_lookup *flow, uint32_t now)
{
	const uint64_t word = flow->conn.word;
	const uint32_t phase = (uint32_t)(flow->hash >> 48); /* flows are due at different times */

	if (word & (LB_CONN_ONE_WAY | LB_CONN_BOUND))
		return !(word & LB_CONN_BOUND);
	if (word & (LB_CONN_REPLY | LB_CONN_UDP | LB_CONN_FINS))
		return false;
	if ((((uint32_t)(word >> 32) + phase) ^ (now + phase)) >= LB_TICKS_LAG)
		return false;
	return lb_conn_idle_limit(env, word) >= LB_TICKS_LONG;
}

/* False: another CPU has changed the entry. */
lb_inline bool lb_note_time(struct lb_env *env, const struct lb_lookup *l, uint32_t now, uint32_t flags)
{
	struct lb_conn *entry = lb_env_conn(env, l->index);
	const uint64_t word = l->conn.word;

	return entry && __sync_val_compare_and_swap(&entry->word, word, (uint64_t)now << 32 | (uint32_t)word | flags) == word;
}

/* What lb_direct_note learns of a packet besides d->state. */
enum {
	LB_NOTE_NEEDS_ACK = 1 << 0, /* it has data or a FIN */
	LB_NOTE_CLOSE = 1 << 1,     /* the lease is to get d->segment.numbers */
};

lb_inline uint32_t lb_note_needs_ack(uint32_t tcp_flags, uint32_t payload)
{
	return payload || (tcp_flags & LB_TCP_FIN) ? LB_NOTE_NEEDS_ACK : 0;
}

/*
 * Data for a client that has been silent marks its entry, whose time then stands until the client answers. A vanished client thus
 * shows within the server's first retransmissions, and costs a busy connection nothing. True: d->other needs no more.
 */
lb_inline bool lb_note_awaits_client(struct lb_env *env, const struct lb_directed *d, uint32_t shown)
{
	const uint64_t word = d->other.conn.word;

	if ((word & (LB_CONN_REPLY | LB_CONN_UDP)) || (d->state & ~word) || !lb_conn_is_open(word))
		return false;
	if (word & LB_CONN_AWAITED)
		return true;
	if (!(shown & LB_NOTE_NEEDS_ACK) || lb_conn_idle(word, d->now) < LB_TICKS_SETTLED)
		return false;
	return lb_note_time(env, &d->other, d->now, LB_CONN_AWAITED);
}

/*
 * For an entry without its mate. Another flow may have the source port by now. A reply's entry stays, so that its port rests. Its
 * SYN-ACK must not reach a client whose SYN has moved on.
 */
lb_inline int lb_note_orphan(struct lb_env *env, struct lb_directed *d)
{
	const uint64_t word = d->flow.conn.word;

	if (!(word & LB_CONN_REPLY)) {
		lb_conn_remove(env, d->flow.index, word);
		return 0;
	}
	return (word & (LB_CONN_UDP | LB_CONN_ESTABLISHED | LB_CONN_LOCAL)) && lb_conn_touch(env, &d->flow, d->now, d->state);
}

/* Notes a packet of d->flow, with d->now and d->state. shown: LB_NOTE_*. 0: the flow has ended. */
lb_cold int lb_direct_note(struct lb_env *env, struct lb_directed *d, uint32_t shown)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	uint64_t word;

	if (!director)
		return 0;
	word = d->flow.conn.word;
	if (!(word & LB_CONN_ONE_WAY)) {
		lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
		if (!lb_conn_at_home(env, director, &d->other) && !lb_conn_find_by_tag(env, &d->other))
			return lb_note_orphan(env, d);
		if (!lb_conn_is_mate(env, &d->flow.conn, &d->other.conn))
			return lb_note_orphan(env, d);
		__asm__ __volatile__("" : "+r"(d)); /* one register, not a stack slot for each field */
		if (shown & LB_NOTE_CLOSE)
			d->state |= lb_lease_close(env, d);
		if (!lb_note_awaits_client(env, d, shown) && !lb_conn_touch_inline(env, &d->other, d->now, d->state))
			return lb_note_orphan(env, d);
	}
	word = lb_read_once(&d->flow.conn.word); /* again, which saves a stack slot */
	if ((word & LB_CONN_BOUND) && lb_conn_idle(word, d->now) > 0) {
		const uint64_t client_be = word & LB_CONN_REPLY ? d->flow.conn.to_addrs >> 32 : d->flow.conn.addrs;

		lb_conn_touch_binding(env, &d->other, (uint32_t)client_be, lb_conn_server(word), d->now);
	}
	return lb_conn_touch_inline(env, &d->flow, d->now, d->state);
}
#endif
