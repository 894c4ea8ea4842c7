/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_REFUSAL_H
#define FL_LBTABLES_DIRECTOR_LB_REFUSAL_H
/*
 * Confirms a server's refusal before the client gets it.
 *
 * After a SYN flood a server may keep a forged handshake on a source port that the node has given to a real client. If that
 * client's number lies in the handshake's window, the server resets both (RFC 793 section 3.9), just as a closed port would.
 * So the node turns the reset into a second SYN. Its number is far from the client's, so it never becomes a connection.
 *
 *   client            director                       server
 *   SYN n        -->  SYN n
 *                     SYN n + D                 <--  RST, acknowledges n + 1
 *
 *   closed:      <--  RST, acknowledges n + 1   <--  RST, acknowledges n + D + 1
 *   listening:   <--  unchanged                 <--  SYN-ACK, acknowledges n + D + 1. The client resets that, and repeats its SYN
 *
 * If the second SYN gets no answer, the client's repeated SYN takes its place. If the server ignores two of those, and has been
 * silent for LB_TICKS_REPEATED, its reset stands, for a firewall may have closed the port after it.
 *
 * The port's record has n + 1. Only numbers tell the two resets apart, so tc arrives at the same edit as XDP.
 */
#include "lbtables/director/lb_record.h"

enum {
	LB_REFUSAL_DISTANCE = 1 << 30,
	LB_REFUSAL_SYN_MAX = 1 << 16, /* of the numbers that a SYN with data can take, or that a PROXY header shifts it by */
	LB_REFUSAL_MSS = 536,         /* firewalls drop a SYN without one */
};

/* A server on the node answers by the node's own stack, where no packet can be turned. */
lb_inline bool lb_refusal_may_confirm(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(d->flow.conn.word));

	return server && server->forward < LB_FORWARD_LOCAL && lb_conn_is_masqueraded(&d->flow.conn) && !d->segment.fragment;
}

/* Must this reset be confirmed? An earlier SYN-ACK may have been the forged handshake's, unless lb_proxy.h has judged it. */
lb_inline bool lb_refusal_is_in_doubt(struct lb_env *env, uint64_t word)
{
	const uint32_t options = lb_conn_options(env, word);

	if ((options & LB_POOL_RESTS_PORTS) || (word & LB_CONN_ABORTED))
		return false;
	return !(options & LB_POOL_PROXY) || !(word & LB_CONN_ANSWERED);
}

/* Without LB_CONN_AWAITED in the reply's entry, the next SYN-ACK leaves the fast path (lb_track_judges). */
lb_inline void lb_refusal_watch(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_conn *entry = lb_env_conn(env, d->flow.index);
	const uint64_t word = d->flow.conn.word;

	if (entry)
		__sync_val_compare_and_swap(&entry->word, word, word & ~(uint64_t)LB_CONN_AWAITED);
}

/* The reset in d->segment becomes the second SYN. */
lb_inline void lb_refusal_turn(struct lb_directed *d)
{
	struct lb_segment *s = &d->segment;

	lb_segment_put(s, LB_TCP_SEQ, s->numbers.ack - 1 + LB_REFUSAL_DISTANCE);
	lb_segment_put(s, LB_TCP_ACK_SEQ, 0);
	s->length = LB_TCP_MIN + 4;
	s->tcp[LB_TCP_OFFSET] = (LB_TCP_MIN + 4) / 4 << 4;
	s->tcp[LB_TCP_FLAGS] = LB_TCP_SYN;
	lb_store32(s->tcp + LB_TCP_CHECK, 0); /* with the urgent pointer */
	lb_store16(s->tcp + LB_TCP_WINDOW, LB_BE16(UINT16_MAX));
	lb_store32(s->tcp + LB_TCP_MIN, LB_BE32(LB_TCP_MSS << 16 | LB_REFUSAL_MSS));
	lb_segment_turn(s, &d->flow.conn);
}

/* For a reset with an ACK. is_known: the port's record is in d->record. Returns as lb_refusal_reply. */
lb_inline int lb_refusal_reset(struct lb_env *env, struct lb_directed *d, bool is_known)
{
	const uint32_t distance = d->segment.numbers.ack - d->record.conn.numbers[1];

	if (is_known && distance == LB_REFUSAL_DISTANCE) {
		lb_segment_put(&d->segment, LB_TCP_ACK_SEQ, d->record.conn.numbers[1]);
		return LB_DIRECT_EDIT;
	}
	if (is_known && !distance && lb_conn_idle(d->record.conn.word, d->now) > 0) /* it refuses the repeated SYN */
		return LB_DIRECT_TO_CLIENT;
	if (!lb_refusal_is_in_doubt(env, d->flow.conn.word))
		return LB_DIRECT_TO_CLIENT;
	if (!lb_record_make(env, d) || !lb_record_mark(env, d, LB_RECORD_REPEATS, LB_RECORD_ASKED))
		return LB_DIRECT_TO_CLIENT;
	lb_record_put(env, d, LB_RECORD_SERVER, d->segment.numbers.ack);
	lb_refusal_watch(env, d);
	lb_refusal_turn(d);
	return LB_DIRECT_EDIT;
}

/*
 * For a server's segment before the connection is established. Returns LB_DIRECT_EDIT for the second SYN, with d->flow turned, and
 * for the confirmed refusal. LB_DIRECT_SKIP: the server has accepted the second SYN. Else LB_DIRECT_TO_CLIENT.
 */
lb_cold int lb_refusal_reply(struct lb_env *env, struct lb_directed *d)
{
	bool is_known;

	if (!env || !d || !(d->segment.numbers.flags & LB_TCP_ACK) || !lb_refusal_may_confirm(env, d))
		return LB_DIRECT_TO_CLIENT;
	is_known = lb_record_find(env, d);
	if (d->segment.numbers.flags & LB_TCP_RST)
		return lb_refusal_reset(env, d, is_known);
	if (!is_known)
		return LB_DIRECT_TO_CLIENT;
	if (d->record.conn.word & LB_RECORD_ASKED)
		lb_record_mark(env, d, LB_RECORD_ASKED, 0);
	return d->segment.numbers.ack == d->record.conn.numbers[1] + LB_REFUSAL_DISTANCE ? LB_DIRECT_SKIP : LB_DIRECT_TO_CLIENT;
}

/* For a repeated SYN: has the server refused it, and sent nothing since? The record is then in d->record. */
lb_cold int lb_refusal_is_unconfirmed(struct lb_env *env, struct lb_directed *d)
{
	if (!env || !d || !lb_record_find(env, d) || !(d->record.conn.word & LB_RECORD_ASKED))
		return 0;
	return d->record.conn.numbers[1] - d->segment.numbers.seq + LB_REFUSAL_SYN_MAX < 2 * LB_REFUSAL_SYN_MAX;
}

/* For such a SYN. Returns LB_DIRECT_TO_SERVER or LB_DIRECT_RESET. Only a tick's first SYN counts, since tc may judge it again. */
lb_inline int lb_refusal_repeat(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_conn *entry = lb_env_conn(env, d->record.index);
	const uint64_t word = d->record.conn.word;
	const uint32_t repeats = (uint32_t)word & LB_RECORD_REPEATS;
	const uint32_t tick = d->now * LB_RECORD_TICK & LB_RECORD_TICKS;
	const uint64_t counted = ((word & ~(uint64_t)LB_RECORD_TICKS) | tick) + LB_RECORD_REPEAT;

	if (repeats && (word & LB_RECORD_TICKS) == tick)
		return LB_DIRECT_TO_SERVER;
	if (repeats == 2 * LB_RECORD_REPEAT)
		return lb_conn_idle(word, d->now) < LB_TICKS_REPEATED ? LB_DIRECT_TO_SERVER : LB_DIRECT_RESET;
	if (entry)
		__sync_val_compare_and_swap(&entry->word, word, counted);
	return LB_DIRECT_TO_SERVER;
}
#endif
