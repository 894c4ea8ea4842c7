/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PROXY_H
#define FL_LBTABLES_DIRECTOR_LB_PROXY_H
/*
 * The PROXY protocol, version 2, within the handshake. The SYN's number is lowered by the header's length, and the header
 * fills that gap, so all later packets keep their numbers.
 *
 *   client            director                                server
 *   SYN n        -->  SYN n - L
 *                <--  SYN-ACK, acknowledges n + 1        <--  acknowledges n - L + 1
 *   ACK          -->  the header, at n - L + 1
 *   data at n + 1 -->  the header again, and the data
 *                     the header again: a *turn*         <--  any segment that still points at the gap
 *                <--  LB_CONN_ESTABLISHED                <--  acknowledges n + 1 or more
 *
 * A server that sends SYN cookies resets any first segment but one that begins at the gap. So the header goes with the client's
 * first data, if it fits. Other segments pass as they are. If the server resets one, the node drops that reset, and sends the
 * header in place of the client's segments until the server has acknowledged it.
 *
 * A client must never write into the gap, because it could then name any address. lb_doubt.h goes on after the handshake.
 */
#include "lbtables/director/lb_record.h"

lb_inline uint32_t lb_proxy_length(uint64_t word)
{
	return word & LB_CONN_CLIENT6 ? LB_PROXY6_LEN : LB_PROXY_LEN;
}

/* Fast Open and Multipath TCP would number the data by themselves. */
lb_inline void lb_proxy_lower(struct lb_directed *d)
{
	lb_segment_options(&d->segment, true);
	lb_segment_put(&d->segment, LB_TCP_SEQ, lb_segment_get(&d->segment, LB_TCP_SEQ) - lb_proxy_length(d->flow.conn.word));
}

/* For a new flow's SYN. succeeds: its server may still have the client's last connection (lb_doubt.h). 0: the table is full. */
lb_inline int lb_proxy_open(struct lb_env *env, struct lb_directed *d, bool succeeds)
{
	const uint32_t first = lb_segment_get(&d->segment, LB_TCP_SEQ) + 1;
	uint32_t former;

	if (!lb_record_make(env, d))
		return 0;
	former = d->record.conn.word & LB_CONN_ANSWERED ? d->record.conn.numbers[0] : first;
	if (!lb_record_mark(env, d, LB_RECORD_FLAGS, succeeds ? LB_RECORD_ASKED : 0))
		return 0;
	if (succeeds)
		lb_record_put(env, d, LB_RECORD_DETAIL, former);
	lb_record_put(env, d, LB_RECORD_CLIENT, first);
	lb_proxy_lower(d);
	return 1;
}

/* Makes d->segment the header's segment, but for flags, window and acknowledgement. */
lb_cold int lb_proxy_write(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_directed6 *d6 = env && d ? lb_conn_client6(env) : (const struct lb_directed6 *)0;
	const struct lb_address6 *frontend;
	struct lb_segment *s;
	uint64_t addrs;
	uint32_t ports;
	uint8_t *at;

	if (!env || !d)
		return 0;
	s = &d->segment;
	addrs = d->flow.conn.word & LB_CONN_REPLY ? lb_swap_addrs(d->flow.conn.to_addrs) : d->flow.conn.addrs;
	ports = d->flow.conn.word & LB_CONN_REPLY ? lb_swap_ports(d->flow.conn.to_ports) : d->flow.conn.ports;
	lb_segment_options(s, true);
	at = s->tcp + lb_syn_within(s->length, 1, LB_TCP_MAX);
	lb_store32(at, LB_BE32(0x0d0a0d0aU));
	lb_store32(at + 4, LB_BE32(0x000d0a51U));
	lb_store32(at + 8, LB_BE32(0x5549540aU));
	if (d6 && (frontend = lb_env_address6(env, lb_handle_id((uint32_t)(addrs >> 32))))) {
		lb_store32(at + 12, LB_BE32(0x21210000U | (LB_PROXY6_LEN - 16)));
		lb_addr6_store(at + 16, d6->flow.client);
		lb_addr6_store(at + 32, lb_addr6_read(&frontend->addr));
		lb_store32(at + 48, ports);
	} else {
		lb_store32(at + 12, LB_BE32(0x21110000U | (LB_PROXY_LEN - 16)));
		lb_store32(at + 16, (uint32_t)addrs);
		lb_store32(at + 20, (uint32_t)(addrs >> 32));
		lb_store32(at + 24, ports);
	}
	s->length = (uint8_t)(s->length + lb_proxy_length(d->flow.conn.word));
	s->tcp[LB_TCP_FLAGS] |= LB_TCP_PSH;
	lb_segment_put(s, LB_TCP_SEQ, d->record.conn.numbers[0] - lb_proxy_length(d->flow.conn.word));
	return 1;
}

/* The server's segment becomes the header. */
lb_inline void lb_proxy_turn(struct lb_env *env, struct lb_directed *d)
{
	struct lb_segment *s = &d->segment;

	if (s->stamp_at) {
		uint8_t *stamps = s->tcp + lb_segment_stamp_at(s);
		const uint32_t sent_be = lb_load32(stamps);

		lb_store32(stamps, lb_load32(stamps + 4));
		lb_store32(stamps + 4, sent_be);
	}
	s->tcp[LB_TCP_OFFSET] &= 0xf0;
	s->tcp[LB_TCP_FLAGS] = LB_TCP_ACK;
	lb_store16(s->tcp + LB_TCP_WINDOW, (uint16_t)d->record.conn.to_ports);
	lb_segment_put(s, LB_TCP_ACK_SEQ, d->record.conn.numbers[1]);
	lb_proxy_write(env, d);
	lb_segment_turn(s, &d->flow.conn);
}

/* Is the segment's number beyond a first window and a FIN, while the server has acknowledged nothing but the SYN? */
lb_inline bool lb_proxy_is_far(const struct lb_directed *d, enum lb_record_field sender)
{
	return (d->record.conn.word & LB_CONN_ANSWERED) && d->segment.numbers.seq - d->record.conn.numbers[sender] > UINT16_MAX + 1;
}

/* For a server's reset. One that refuses a SYN has the number 0 (RFC 9293 section 3.10.7.1). */
lb_inline bool lb_proxy_is_stray_reset(const struct lb_directed *d)
{
	return d->segment.numbers.seq && lb_proxy_is_far(d, LB_RECORD_SERVER);
}

/* Is a server's reset no refusal, although that server has not acknowledged the header? */
lb_inline bool lb_proxy_is_no_refusal(struct lb_env *env, struct lb_directed *d)
{
	return lb_record_find(env, d) && ((d->record.conn.word & LB_RECORD_ACKED) || lb_proxy_is_stray_reset(d));
}

/*
 * For a SYN on a handshake with a record. One with another number may be a stray one, and would give the server another gap. So it
 * goes as a repetition of the first. A client that did send it resets the answer, or sends it again in a later tick.
 */
lb_inline int lb_proxy_repeat_syn(struct lb_env *env, struct lb_directed *d)
{
	const uint64_t word = d->record.conn.word;

	if (d->segment.numbers.seq + 1 != d->record.conn.numbers[0]) {
		if (!(word & (LB_CONN_ANSWERED | LB_RECORD_ASKED)))
			return LB_DIRECT_OPEN;
		if ((word & LB_RECORD_RIVALLED) && lb_conn_idle(word, d->now) > 0)
			return LB_DIRECT_OPEN;
		if (!lb_record_mark(env, d, 0, LB_RECORD_RIVALLED))
			return LB_DIRECT_DROP;
		lb_segment_put(&d->segment, LB_TCP_SEQ, d->record.conn.numbers[0] - 1);
	}
	if ((d->flow.conn.word & LB_CONN_FINS) && (word & LB_RECORD_ACKED)) /* a server's conntrack would forget the connection */
		return LB_DIRECT_DROP;
	lb_proxy_lower(d);
	return LB_DIRECT_EDIT;
}

/* For a SYN-ACK. Its number may change, as a cookie's does each minute, and the client takes the one that reaches it first. */
lb_inline void lb_proxy_note_answer(struct lb_env *env, struct lb_directed *d)
{
	const uint32_t number = d->segment.numbers.seq + 1;
	const bool is_first = !(d->record.conn.word & LB_CONN_ANSWERED);

	if (!lb_record_mark(env, d, 0, LB_CONN_ANSWERED) || (d->record.conn.word & LB_RECORD_ACKED))
		return;
	if (is_first) {
		lb_record_put(env, d, LB_RECORD_DETAIL, number);
		d->state |= LB_CONN_AWAITED; /* an earlier reset from the client's side was not for this handshake */
	}
	lb_record_put(env, d, LB_RECORD_SERVER, number);
}

/* Does the client acknowledge the server's SYN? Its first such segment chooses between the first SYN-ACK and the last. */
lb_inline bool lb_proxy_takes_ack(struct lb_env *env, struct lb_directed *d)
{
	const uint32_t ack = d->segment.numbers.ack;

	if (ack == d->record.conn.numbers[1])
		return true;
	if ((d->record.conn.word & LB_RECORD_ACKED) || ack != d->record.conn.to_ports || !lb_record_mark(env, d, 0, 0))
		return false;
	lb_record_put(env, d, LB_RECORD_SERVER, ack);
	return true;
}

/* Does the server's segment acknowledge the lowered SYN of d->record? Its client would reset that number. */
lb_inline bool lb_proxy_acks_syn(const struct lb_directed *d)
{
	return d->segment.numbers.ack == d->record.conn.numbers[0] - lb_proxy_length(d->flow.conn.word);
}

lb_inline bool lb_proxy_is_at_gap(struct lb_env *env, struct lb_directed *d)
{
	return lb_record_find(env, d) && lb_proxy_acks_syn(d);
}

/* May the header be put before the payload of d->segment? It allows for a change of the family. */
lb_inline bool lb_proxy_fits(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(d->flow.conn.word));
	const uint32_t total = d->segment.total + lb_proxy_length(d->flow.conn.word);

	if (!server || d->segment.numbers.payload > LB_SEGMENT_KEPT_MAX || d->segment.fragment)
		return false;
	if (d->segment.numbers.flags & LB_TCP_URG) /* its pointer counts from the first byte */
		return false;
	return server->forward == LB_FORWARD_LOCAL || total + LB_IP6_GROWTH <= LB_PEEK(server->mtu);
}

/* For a valid segment of a client whose server has not acknowledged the header. */
lb_cold int lb_proxy_supply(struct lb_env *env, struct lb_directed *d)
{
	uint32_t set = LB_RECORD_ACKED;
	bool is_first, is_whole, passes;
	struct lb_segment *s;

	if (!env || !d)
		return LB_DIRECT_DROP;
	s = &d->segment;
	is_first = s->numbers.seq == d->record.conn.numbers[0];
	is_whole = is_first && (!s->numbers.payload || lb_proxy_fits(env, d));
	passes = !is_whole && (s->numbers.payload || (s->numbers.flags & LB_TCP_FIN)) && !(d->record.conn.word & LB_RECORD_LACKING);
	if (passes && LB_ENV_LEAVES_EDITS(env))
		return LB_DIRECT_LEAVE;
	if (passes)
		set |= LB_RECORD_EXPOSED;
	else if (is_first && (d->record.conn.word & LB_RECORD_LACKING))
		set |= LB_RECORD_RESENT;
	if (!lb_record_mark(env, d, LB_RECORD_TURNS | LB_RECORD_RIVALLED, set))
		return LB_DIRECT_DROP;
	lb_record_put(env, d, LB_RECORD_DETAIL, lb_load16(s->tcp + LB_TCP_WINDOW));
	if (passes)
		return LB_DIRECT_TO_SERVER;
	if (is_whole)
		lb_segment_keep(s);
	else
		s->tcp[LB_TCP_FLAGS] &= (uint8_t)~(LB_TCP_FIN | LB_TCP_URG);
	return lb_proxy_write(env, d) ? LB_DIRECT_EDIT : LB_DIRECT_DROP;
}

/*
 * These are for a flow that is not established. They return enum lb_direct_action, and adjust d->state. LB_DIRECT_OPEN: the SYN
 * needs a new flow.
 */
lb_cold int lb_proxy_request(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_numbers *n;
	uint32_t first;
	bool known;

	if (!env || !d)
		return LB_DIRECT_DROP;
	n = &d->segment.numbers;
	known = lb_record_find(env, d);
	if (n->flags & LB_TCP_RST)
		return known && lb_proxy_is_far(d, LB_RECORD_CLIENT) ? LB_DIRECT_DROP : LB_DIRECT_TO_SERVER;
	first = d->record.conn.numbers[0];
	if (d->opening)
		return known ? lb_proxy_repeat_syn(env, d) : LB_DIRECT_OPEN;
	if (!known)
		return LB_DIRECT_RESET;
	if (!(d->record.conn.word & LB_CONN_ANSWERED) || (n->flags & LB_TCP_SYN))
		return LB_DIRECT_DROP;
	if (lb_number_before(n->seq, first))
		return LB_DIRECT_DROP;
	if (!lb_proxy_takes_ack(env, d))
		return LB_DIRECT_DROP;
	/* Only the server establishes the flow, but this client has sent no reset. */
	d->state = (d->state & ~(uint32_t)LB_CONN_ESTABLISHED) | (d->flow.conn.word & LB_CONN_RESET ? LB_CONN_AWAITED : 0);
	return lb_proxy_supply(env, d);
}

/*
 * The node drops the server's segment, and the client's next one brings the header. One more reset may be a late answer to an
 * exposed segment, and any after that is the header's.
 */
lb_inline int lb_proxy_await_client(struct lb_env *env, struct lb_directed *d)
{
	lb_record_mark(env, d, d->record.conn.word & LB_RECORD_RESENT ? LB_RECORD_EXPOSED : 0, LB_RECORD_LACKING);
	return LB_DIRECT_DROP;
}

/* Is it a bare ACK of more than a SYN-ACK's window and a FIN? Such a stray one does not show that the server has the header. */
lb_inline bool lb_proxy_acks_too_much(const struct lb_directed *d)
{
	const struct lb_numbers *n = &d->segment.numbers;
	const bool is_bare = !n->payload && !(n->flags & LB_TCP_FIN) && n->seq == d->record.conn.numbers[1];

	return is_bare && n->ack - d->record.conn.numbers[0] > UINT16_MAX + 1;
}

lb_cold int lb_proxy_reply(struct lb_env *env, struct lb_directed *d)
{
	struct lb_segment *s;
	uint32_t flags, first, turns;
	bool at_gap;

	if (!env || !d)
		return LB_DIRECT_TO_CLIENT;
	s = &d->segment;
	flags = s->numbers.flags;
	if (!lb_record_find(env, d))
		return flags & LB_TCP_RST ? LB_DIRECT_TO_CLIENT : LB_DIRECT_DROP;
	if ((flags & LB_TCP_RST) && lb_proxy_is_stray_reset(d))
		return LB_DIRECT_SKIP;
	if (!(flags & LB_TCP_ACK)) {
		if (!(flags & LB_TCP_RST))
			return LB_DIRECT_DROP;
		return d->record.conn.word & LB_RECORD_EXPOSED ? lb_proxy_await_client(env, d) : LB_DIRECT_TO_CLIENT;
	}
	first = d->record.conn.numbers[0];
	at_gap = lb_proxy_acks_syn(d);
	if (at_gap && (flags & (LB_TCP_SYN | LB_TCP_RST))) {
		if (flags & LB_TCP_SYN)
			lb_proxy_note_answer(env, d);
		lb_segment_put(s, LB_TCP_ACK_SEQ, first);
		return LB_DIRECT_EDIT;
	}
	if (flags & LB_TCP_RST)
		return LB_DIRECT_TO_CLIENT;
	if (!(d->record.conn.word & LB_CONN_ANSWERED)) /* the server has another connection, which the client is to reset */
		return at_gap || (flags & LB_TCP_SYN) ? LB_DIRECT_DROP : LB_DIRECT_SKIP;
	if (at_gap && (d->flow.conn.word & LB_CONN_LOCAL)) /* its segment is on the way out */
		return lb_proxy_await_client(env, d);
	/* Each client's packet allows so many turns. A server that keeps refusing the header would loop otherwise. */
	turns = (uint32_t)d->record.conn.word & LB_RECORD_TURNS;
	if (at_gap && turns != LB_RECORD_TURNS && lb_record_mark(env, d, LB_RECORD_TURNS, turns + LB_RECORD_TURN)) {
		lb_proxy_turn(env, d);
		return LB_DIRECT_EDIT;
	}
	if ((flags & LB_TCP_SYN) || lb_number_before(s->numbers.ack, first))
		return LB_DIRECT_DROP;
	if (lb_proxy_acks_too_much(d))
		return LB_DIRECT_TO_CLIENT;
	d->state |= LB_CONN_ESTABLISHED | (d->flow.conn.word & LB_CONN_RESET); /* only the client undoes its reset */
	return LB_DIRECT_TO_CLIENT;
}
#endif
