/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DOUBT_H
#define FL_LBTABLES_DIRECTOR_LB_DOUBT_H
/*
 * Resets and SYNs on a connection whose server has the PROXY header. The node checks no sequence numbers there, so each may be a
 * stray one. A plain flow believes its client's next ACK. This one cannot, because the client could then finish a second handshake
 * with a header of its own. So it is in doubt until both ends have gone on:
 *
 *   segment                  the record           the flow
 *   the client's reset       not DISOWNED         LB_CONN_RESET: in doubt
 *   the client's SYN         ASKED                a closed one is replaced. One at the same ports *succeeds* it, in doubt
 *   the client's other one   DISOWNED             a bare ACK becomes a keep-alive, so that the server speaks
 *   the server's other one   if DISOWNED          LB_CONN_ESTABLISHED
 *   the server's SYN-ACK     if ASKED             the server has lost the connection: an established flow ends
 */
#include "lbtables/director/lb_proxy.h"

enum { LB_COOKIE_SLACK = 4 }; /* Linux's SYN cookie tolerates a number that is off by 3 */

/* Is a SYN with this number a copy of the one that has just opened the connection? */
lb_inline bool lb_doubt_is_late_syn(const struct lb_directed *d, uint32_t seq)
{
	if (seq + 1 != d->record.conn.numbers[0] || (d->record.conn.word & LB_RECORD_ASKED))
		return false;
	return lb_conn_idle(d->record.conn.word, d->now) < LB_TICKS_SETTLED;
}

/* For a SYN with this number that has found a flow. 1: the flow has a FIN or a reset, but stays. */
lb_cold int lb_doubt_outlives_syn(struct lb_env *env, struct lb_directed *d, uint32_t seq)
{
	uint64_t word;

	if (!env || !d)
		return 0;
	word = d->flow.conn.word;
	if (!(word & LB_CONN_CLOSING) || !(word & LB_CONN_ANSWERED) || !(lb_conn_options(env, word) & LB_POOL_PROXY))
		return 0;
	if ((word & LB_CONN_FINS) != LB_CONN_FINS && !(word & LB_CONN_RESET)) /* half-closed */
		return 1;
	if (!(word & LB_CONN_ESTABLISHED) || !lb_record_find(env, d))
		return 0;
	if (lb_doubt_is_late_syn(d, seq))
		return 1;
	return (d->record.conn.word & LB_RECORD_DISOWNED) && !(word & LB_CONN_ABORTED);
}

/* Is d->flow a handshake that succeeds a connection which its server may still have? It leaves the record in d->record. */
lb_inline bool lb_doubt_succeeds(struct lb_env *env, struct lb_directed *d)
{
	if (lb_conn_hides_client(&d->flow.conn))
		return false;
	return lb_record_find(env, d) && (d->record.conn.word & LB_RECORD_ASKED);
}

/* For a SYN on an established flow. The answer to it must differ from a late one to the connection's own SYN. */
lb_inline int lb_doubt_ask(struct lb_env *env, struct lb_directed *d)
{
	/* After a FIN, the server's conntrack would forget the connection. No client reopens one that is still in use. */
	if ((d->flow.conn.word & LB_CONN_FINS) && lb_conn_idle(d->flow.conn.word, d->now) < LB_TICKS_SETTLED)
		return LB_DIRECT_DROP;
	if (!lb_record_make(env, d) || lb_doubt_is_late_syn(d, d->segment.numbers.seq))
		return LB_DIRECT_DROP;
	if (!lb_record_mark(env, d, 0, LB_RECORD_ASKED))
		return LB_DIRECT_DROP;
	if (d->segment.numbers.seq + 1 == d->record.conn.numbers[0])
		lb_segment_options(&d->segment, true);
	else
		lb_proxy_lower(d);
	return LB_DIRECT_EDIT;
}

/* Has the client's segment a byte where a header of the record's handshake could lie? */
lb_inline bool lb_doubt_touches_gap(const struct lb_directed *d)
{
	const struct lb_numbers *n = &d->segment.numbers;

	return n->payload && d->record.conn.numbers[0] - 1 - n->seq < (uint32_t)n->payload + LB_PROXY6_LEN + LB_COOKIE_SLACK;
}

/* For a client's segment that shows its end to be open. The server answers a keep-alive, or repeats what it was to acknowledge. */
lb_inline int lb_doubt_disown(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_numbers *n = &d->segment.numbers;

	lb_record_mark(env, d, 0, LB_RECORD_DISOWNED);
	if (n->payload || (n->flags & LB_TCP_FIN))
		return LB_DIRECT_TO_SERVER;
	lb_segment_put(&d->segment, LB_TCP_SEQ, n->seq - 1);
	return LB_DIRECT_EDIT;
}

/* No segment undoes a server's reset. */
lb_inline bool lb_is_in_doubt(uint64_t word)
{
	return !(word & LB_CONN_ESTABLISHED) || (word & (LB_CONN_RESET | LB_CONN_ABORTED)) == LB_CONN_RESET;
}

/* These two return enum lb_direct_action, and adjust d->state. LB_DIRECT_TRACK: the segment is one of a handshake. */
lb_cold int lb_doubt_request(struct lb_env *env, struct lb_directed *d)
{
	if (!env || !d)
		return LB_DIRECT_DROP;
	if (!(d->flow.conn.word & LB_CONN_ESTABLISHED)) {
		if (d->opening || !lb_doubt_succeeds(env, d))
			return LB_DIRECT_TRACK;
	} else if (d->opening) {
		return lb_doubt_ask(env, d);
	} else if (!lb_record_find(env, d) || !(d->record.conn.word & LB_CONN_ANSWERED)) { /* any SYN cookie has expired */
		return LB_DIRECT_TO_SERVER;
	}
	if (d->segment.numbers.flags & LB_TCP_RST) {
		if (d->record.conn.word & LB_RECORD_DISOWNED)
			lb_record_mark(env, d, LB_RECORD_DISOWNED, 0);
		return LB_DIRECT_TO_SERVER;
	}
	if (lb_doubt_touches_gap(d) || (d->segment.numbers.flags & LB_TCP_SYN))
		return LB_DIRECT_DROP;
	d->state &= ~(uint32_t)LB_CONN_ESTABLISHED;
	return lb_is_in_doubt(d->flow.conn.word) ? lb_doubt_disown(env, d) : LB_DIRECT_TO_SERVER;
}

/* Is the SYN-ACK one of the connection's own handshake? A server may have sent those with several numbers. */
lb_inline bool lb_doubt_is_late(const struct lb_directed *d)
{
	if (d->segment.numbers.seq + 1 == d->record.conn.numbers[1])
		return true;
	return (d->record.conn.word & LB_CONN_ANSWERED) && lb_proxy_acks_syn(d);
}

/* From the entry for replies, which stays so that tc arrives at the same edit as XDP. */
lb_inline void lb_doubt_end_flow(struct lb_env *env, struct lb_directed *d)
{
	lb_record_mark(env, d, LB_RECORD_DOUBTS, 0);
	d->state |= LB_CONN_RESET | LB_CONN_ABORTED;
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_CONN_TRIES; i++) {
		lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
		if (!lb_conn_find(env, &d->other) || !lb_conn_is_mate(env, &d->flow.conn, &d->other.conn))
			break;
		if (lb_conn_remove(env, d->other.index, d->other.conn.word))
			break;
	}
}

/* For a SYN-ACK on an established flow. A client that has sent a SYN must repeat it, for a flow that knows its gap. */
lb_inline int lb_doubt_reopened(struct lb_env *env, struct lb_directed *d)
{
	if (lb_record_find(env, d)) {
		if (lb_doubt_is_late(d))
			return LB_DIRECT_DROP;
		if (d->record.conn.word & LB_RECORD_ASKED)
			lb_doubt_end_flow(env, d);
	}
	lb_segment_make_stray(&d->segment);
	return LB_DIRECT_EDIT;
}

/* For a server's segment on a flow in doubt. True: the client has gone on too, and the flow is established. */
lb_inline bool lb_doubt_settle(struct lb_env *env, struct lb_directed *d)
{
	if (!(d->record.conn.word & LB_RECORD_DISOWNED) || !lb_record_mark(env, d, LB_RECORD_DISOWNED, 0))
		return false;
	d->state |= LB_CONN_ESTABLISHED;
	return true;
}

/* For a server's segment on a succeeding handshake. The record takes the former gap back, unless the SYN has had the same. */
lb_inline int lb_doubt_resume(struct lb_env *env, struct lb_directed *d)
{
	const uint32_t former = d->record.conn.to_ports;
	const bool acks_former_syn = d->segment.numbers.ack == former - lb_proxy_length(d->flow.conn.word);
	const bool is_syn = d->segment.numbers.flags & LB_TCP_SYN;

	if (lb_proxy_acks_syn(d) || (is_syn && !acks_former_syn))
		return lb_record_mark(env, d, LB_RECORD_DOUBTS, 0) ? LB_DIRECT_TRACK : LB_DIRECT_DROP;
	if (is_syn)
		return LB_DIRECT_DROP;
	if (lb_doubt_settle(env, d) && former != d->record.conn.numbers[0]) {
		lb_record_put(env, d, LB_RECORD_CLIENT, former);
		lb_record_mark(env, d, 0, LB_CONN_ANSWERED);
	}
	return LB_DIRECT_TO_CLIENT;
}

lb_cold int lb_doubt_reply(struct lb_env *env, struct lb_directed *d)
{
	bool is_reset;

	if (!env || !d)
		return LB_DIRECT_DROP;
	is_reset = d->segment.numbers.flags & LB_TCP_RST;
	if (!(d->flow.conn.word & LB_CONN_ESTABLISHED))
		return !is_reset && lb_doubt_succeeds(env, d) ? lb_doubt_resume(env, d) : LB_DIRECT_TRACK;
	if (d->segment.numbers.flags & LB_TCP_SYN)
		return lb_doubt_reopened(env, d);
	if (!is_reset && lb_is_in_doubt(d->flow.conn.word) && lb_record_find(env, d))
		lb_doubt_settle(env, d);
	return LB_DIRECT_TO_CLIENT;
}
#endif
