/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_RECORD_H
#define FL_LBTABLES_DIRECTOR_LB_RECORD_H
/*
 * Records: entries of the flow table that hold TCP's numbers for a source port. They have the key of the port's replies.
 *
 *             numbers[], the client's and the server's   to_ports                      word
 *   close     the ends of their FINs                     the client's last timestamp   which FINs are acknowledged
 *   handshake their first numbers after the SYN          the client's window           the server has answered; turns
 *
 * A record stays when the next flow takes the port, and that flow writes into it again. Each direction writes only its own
 * fields, after it has set the record's time: a record is never removed within LB_TICKS_SETTLED of that.
 */
#include "lbtables/director/lb_conn.h"
#include "lbtables/director/lb_segment.h"

enum {
	LB_RECORD_CLOSE = LB_CONN_LIVE | LB_CONN_RECORD,
	LB_RECORD_HANDSHAKE = LB_RECORD_CLOSE | LB_CONN_UDP,
	LB_RECORD_STAMPED = LB_CONN_ANSWERED, /* of a close, beside LB_CONN_FIN_CLIENT and LB_CONN_FIN_SERVER */
	LB_RECORD_TURN = 1 << 16,
	LB_RECORD_TURNS = 7 << 16,
	LB_RECORD_FLAGS = LB_CONN_ANSWERED | LB_CONN_FINS | LB_RECORD_TURNS,
};

/* Looks up the record of this kind for d->flow's source port. True: it is in d->record, and has not expired. */
lb_inline bool lb_record_lookup(struct lb_env *env, struct lb_directed *d, uint32_t kind)
{
	lb_conn_key_reply(&d->flow.conn, &d->record.conn);
	d->record.conn.word = kind;
	if (!lb_conn_find(env, &d->record))
		return false;
	return lb_conn_idle(d->record.conn.word, d->now) < lb_record_timeout(kind) ||
	       !lb_conn_remove(env, d->record.index, d->record.conn.word);
}

lb_cold int lb_record_find(struct lb_env *env, struct lb_directed *d, uint32_t kind)
{
	return env && d && lb_record_lookup(env, d, kind);
}

/*
 * The same, but it adds a missing one. Both directions may do so at once. Linux 6.1 loses track of a narrow counter on the stack.
 */
lb_cold int lb_record_make(struct lb_env *env, struct lb_directed *d, uint32_t kind)
{
	int claim = LB_CLAIM_RACE;

	LB_NO_UNROLL
	for (uint64_t i = 0; env && d && i < LB_CONN_TRIES && claim == LB_CLAIM_RACE; i++) {
		if (lb_record_lookup(env, d, kind))
			return 1;
		d->record.conn.to_addrs = d->record.conn.to_ports = 0;
		d->record.conn.word = (uint64_t)d->now << 32 | kind;
		claim = lb_conn_insert(env, &d->record);
	}
	return claim == LB_CLAIMED;
}

/* Sets the time of d->record, and clears and sets flags. 0: it has been removed. */
lb_cold int lb_record_mark(struct lb_env *env, struct lb_directed *d, uint32_t clear, uint32_t set)
{
	LB_NO_UNROLL
	for (uint64_t i = 0; env && d && i < LB_CONN_TRIES; i++) {
		struct lb_conn *entry = lb_env_conn(env, d->record.index);
		const uint64_t old = d->record.conn.word, next = (uint64_t)d->now << 32 | ((uint32_t)old & ~clear) | set;

		if (entry && (old == next || __sync_val_compare_and_swap(&entry->word, old, next) == old)) {
			d->record.conn.word = next;
			return 1;
		}
		if (!lb_conn_find(env, &d->record))
			break;
	}
	return 0;
}

enum lb_record_field { LB_RECORD_CLIENT, LB_RECORD_SERVER, LB_RECORD_DETAIL };

/* After lb_record_mark. */
lb_inline void lb_record_put(struct lb_env *env, const struct lb_directed *d, enum lb_record_field field, uint32_t value)
{
	struct lb_conn *e = lb_env_conn(env, d->record.index);

	if (e)
		lb_write_once32(field == LB_RECORD_DETAIL ? &e->to_ports : &e->numbers[field == LB_RECORD_SERVER], value);
}

/* Notes d->segment: a FIN, or any segment after both. It comes before the flow's entries get the segment's state. */
lb_cold int lb_record_close(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_segment *s;
	uint32_t own, end, clear = 0, set = 0;
	bool reply, begins;

	if (!env || !d || !lb_record_make(env, d, LB_RECORD_CLOSE))
		return 0;
	s = &d->segment;
	reply = d->flow.conn.word & LB_CONN_REPLY;
	own = reply ? LB_CONN_FIN_SERVER : LB_CONN_FIN_CLIENT;
	end = lb_segment_get(s, LB_TCP_SEQ) + lb_segment_payload(s) + 1;
	/* A FIN begins its side's close, unless it repeats the noted one. */
	begins = (s->tcp[LB_TCP_FLAGS] & LB_TCP_FIN) &&
		 (!(d->flow.conn.word & own) || end != (reply ? d->record.conn.numbers[1] : d->record.conn.numbers[0]));
	if (begins)
		clear = reply ? own : own | LB_RECORD_STAMPED;
	if (!lb_record_mark(env, d, clear, 0))
		return 0;
	if (begins)
		lb_record_put(env, d, reply ? LB_RECORD_SERVER : LB_RECORD_CLIENT, end);
	if (!reply && s->stamp_at) {
		const uint32_t stamp = lb_segment_get(s, lb_segment_stamp_at(s));

		if (!(d->record.conn.word & LB_RECORD_STAMPED) || lb_number_before(d->record.conn.to_ports, stamp))
			lb_record_put(env, d, LB_RECORD_DETAIL, stamp);
		set = LB_RECORD_STAMPED;
	}
	if ((s->tcp[LB_TCP_FLAGS] & LB_TCP_ACK) &&
	    lb_segment_get(s, LB_TCP_ACK_SEQ) == (reply ? d->record.conn.numbers[0] : d->record.conn.numbers[1]))
		set |= own ^ LB_CONN_FINS;
	return lb_record_mark(env, d, 0, set);
}

/* Would Linux's TIME-WAIT refuse the SYN in d->segment for its timestamp (RFC 7323 section 5)? */
lb_inline bool lb_record_is_newer(const struct lb_directed *d)
{
	return d->segment.stamp_at && (d->record.conn.word & LB_RECORD_STAMPED) &&
	       lb_number_before(lb_segment_get(&d->segment, lb_segment_stamp_at(&d->segment)), d->record.conn.to_ports);
}
#endif
