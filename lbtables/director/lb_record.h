/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_RECORD_H
#define FL_LBTABLES_DIRECTOR_LB_RECORD_H
/*
 * Records: entries of the flow table that hold the numbers of a PROXY handshake. They have the key of the source port's replies.
 *
 *   numbers[]   the client's and the server's first numbers after the SYN
 *   to_ports    the client's window. Until its ACK, the first SYN-ACK's number. Before that, the last connection's numbers[0]
 *   word        how far the handshake is, and the turns
 *
 * A record stays when the next flow takes the port, and that flow writes into it again. Each direction writes only its own
 * fields, after it has set the record's time: a record is never removed within LB_TICKS_SETTLED of that.
 */
#include "lbtables/director/lb_conn_insert.h"
#include "lbtables/director/lb_segment.h"

enum {
	LB_RECORD_HANDSHAKE = LB_CONN_LIVE | LB_CONN_RECORD | LB_CONN_UDP,
	LB_RECORD_TURN = 1 << 16,
	LB_RECORD_TURNS = 7 << 16,
	LB_RECORD_ACKED = 1 << 19,    /* the client has completed its handshake */
	LB_RECORD_EXPOSED = 1 << 20,  /* a segment has passed without the header */
	LB_RECORD_LACKING = 1 << 21,  /* the server has shown that it lacks the header, and could not be sent it at once */
	LB_RECORD_DISOWNED = 1 << 22, /* the client has gone on after a reset or a SYN from its side */
	LB_RECORD_ASKED = 1 << 23,    /* a SYN has come for the established connection, and the server has not accepted it */
	LB_RECORD_RESENT = 1 << 24,   /* the header has gone again since LB_RECORD_LACKING */
	LB_RECORD_RIVALLED = 1 << 25, /* the client's last segment was a SYN with another number */
	LB_RECORD_DOUBTS = LB_RECORD_DISOWNED | LB_RECORD_ASKED,
	LB_RECORD_FLAGS = LB_CONN_ANSWERED | LB_RECORD_TURNS | LB_RECORD_ACKED | LB_RECORD_EXPOSED | LB_RECORD_LACKING |
			  LB_RECORD_RESENT | LB_RECORD_RIVALLED | LB_RECORD_DOUBTS,
};

/* Looks up the record for d->flow's source port. True: it is in d->record, and has not expired. */
lb_inline bool lb_record_lookup(struct lb_env *env, struct lb_directed *d)
{
	lb_conn_key_reply(&d->flow.conn, &d->record.conn);
	d->record.conn.word = LB_RECORD_HANDSHAKE;
	if (!lb_conn_find(env, &d->record))
		return false;
	return lb_conn_idle(d->record.conn.word, d->now) < lb_record_timeout(LB_RECORD_HANDSHAKE) ||
	       !lb_conn_remove(env, d->record.index, d->record.conn.word);
}

lb_cold int lb_record_find(struct lb_env *env, struct lb_directed *d)
{
	return env && d && lb_record_lookup(env, d);
}

/*
 * The same, but it adds a missing one. Both directions may do so at once. Linux 6.1 loses track of a narrow counter on the stack.
 */
lb_cold int lb_record_make(struct lb_env *env, struct lb_directed *d)
{
	int claim = LB_CLAIM_RACE;

	LB_NO_UNROLL
	for (uint64_t i = 0; env && d && i < LB_CONN_TRIES && claim == LB_CLAIM_RACE; i++) {
		if (lb_record_lookup(env, d))
			return 1;
		d->record.conn.to_addrs = d->record.conn.to_ports = 0;
		d->record.conn.word = (uint64_t)d->now << 32 | LB_RECORD_HANDSHAKE;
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
#endif
