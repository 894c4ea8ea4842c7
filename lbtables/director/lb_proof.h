/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PROOF_H
#define FL_LBTABLES_DIRECTOR_LB_PROOF_H
/*
 * Keeps a server's payload from a source port's former client.
 *
 * A copy may be stale: its connection has ended, and the node that made it has given the port to another client. So a copy has
 * LB_CONN_UNPROVEN, and passes no payload to its client until both ends have shown the numbers of one connection.
 *
 *   server             director                                     client
 *   data or ACK   -->  notes the numbers, and makes a keep-alive  -->
 *                 <--  compares: the flow is proven               <--  ACK
 *   data again    -->                                             -->
 *
 * A former client answers the keep-alive by a reset with the server's own number, which ends the lost connection there. A client's
 * segments always pass, so its request proves the flow by the time of the answer. A nat flow has no former client, and gets the
 * flag only for the daemon's probes.
 *
 * The flag means less in the client's entry: the node wants the numbers of its next segment. Behind ECMP that may pass another
 * node, and the copies carry them (lbtables/copies/proof.c).
 */
#include "lbtables/director/lb_note.h"
#include "lbtables/director/lb_open.h"
#include "lbtables/director/lb_said.h"

/* Gives an entry LB_CONN_UNPROVEN, or takes it away. A lost race leaves it to the next packet. */
lb_cold int lb_proof_mark(struct lb_env *env, struct lb_lookup *l, uint32_t is_unproven)
{
	struct lb_conn *entry = env && l ? lb_env_conn(env, l->index) : (struct lb_conn *)0;
	uint64_t next;

	if (!entry)
		return 0;
	next = is_unproven ? l->conn.word | LB_CONN_UNPROVEN : l->conn.word & ~(uint64_t)LB_CONN_UNPROVEN;
	if (__sync_val_compare_and_swap(&entry->word, l->conn.word, next) == l->conn.word)
		l->conn.word = next;
	return 0;
}

/* The same for the other entry of d->flow, which it leaves in d->other. */
lb_inline void lb_proof_mark_mate(struct lb_env *env, struct lb_directed *d, bool is_unproven)
{
	lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
	if (lb_conn_find(env, &d->other) && lb_conn_is_mate(env, &d->flow.conn, &d->other.conn))
		lb_proof_mark(env, &d->other, is_unproven);
}

/* Compares d->segment with what the other end has said, and proves the flow if they agree. Returns enum lb_proof. */
lb_cold int lb_proof_try(struct lb_env *env, struct lb_directed *d)
{
	int proof;

	if (!env || !d)
		return LB_PROOF_LACKING;
	lb_said_key(&d->flow.conn, d->flow.conn.word & LB_CONN_REPLY ? LB_SPEAKER_CLIENT : LB_SPEAKER_SERVER, &d->record.conn);
	if (!lb_conn_find(env, &d->record))
		return LB_PROOF_LACKING;
	if (d->flow.conn.word & LB_CONN_REPLY)
		proof = lb_proof_judge(lb_said_of_entry(&d->record.conn), lb_said_of_segment(&d->segment.numbers));
	else if (lb_conn_idle(d->record.conn.word, d->now) < LB_TICKS_PROOF)
		proof = lb_proof_judge(lb_said_of_segment(&d->segment.numbers), lb_said_of_entry(&d->record.conn));
	else
		return LB_PROOF_LACKING;
	if (proof != LB_PROOF_GIVEN)
		return proof;
	lb_conn_remove(env, d->record.index, d->record.conn.word);
	lb_proof_mark(env, &d->flow, false);
	lb_proof_mark_mate(env, d, false);
	return proof;
}

/* Stores the numbers of d->segment. A new entry replaces the old one, so that no reader mixes two segments. */
lb_cold int lb_proof_remember(struct lb_env *env, struct lb_directed *d)
{
	if (!env || !d)
		return 0;
	lb_said_key(&d->flow.conn, d->flow.conn.word & LB_CONN_REPLY ? LB_SPEAKER_SERVER : LB_SPEAKER_CLIENT, &d->record.conn);
	if (lb_conn_find(env, &d->record) && !lb_conn_remove(env, d->record.index, d->record.conn.word))
		return 0;
	lb_said_put(&d->record.conn, lb_said_of_segment(&d->segment.numbers), d->now);
	return lb_conn_insert(env, &d->record);
}

lb_inline bool lb_proof_has_numbers(const struct lb_numbers *n)
{
	return (n->flags & (LB_TCP_ACK | LB_TCP_RST)) == LB_TCP_ACK;
}

/* For a client's segment whose entry has LB_CONN_UNPROVEN. 1: it is not of the server's connection. */
lb_cold int lb_proof_refutes_request(struct lb_env *env, struct lb_directed *d)
{
	int proof;

	if (!env || !d || (d->flow.conn.word & LB_CONN_ONE_WAY) || !lb_proof_has_numbers(&d->segment.numbers))
		return 0;
	proof = lb_proof_try(env, d);
	if (proof == LB_PROOF_REFUTED)
		return 1;
	if (lb_conn_is_finished(d->flow.conn.word))
		return 0;
	if (proof == LB_PROOF_LACKING) {
		lb_proof_remember(env, d);
		lb_proof_mark(env, &d->flow, false);
	}
	lb_event_report(env, &d->flow.conn, LB_EVENT_CLIENT_SPOKE, 0);
	return 0;
}

/* Does a server accept the daemon's SYN? Then it no longer has the connection. */
lb_inline bool lb_proof_accepts_probe(const struct lb_directed *d)
{
	const struct lb_numbers *n = &d->segment.numbers;
	const bool answers_probe = (n->ack & 0x7fffffffU) == LB_PROOF_PROBE_NUMBER + 1U;

	return (n->flags & LB_TCP_SYN) && answers_probe && (d->flow.conn.word & LB_CONN_ESTABLISHED);
}

/* Does a server reset the daemon's ACK? That ends nothing, because it also does so before it has accepted the connection. */
lb_inline bool lb_proof_resets_probe(const struct lb_numbers *n)
{
	return (n->flags & (LB_TCP_ACK | LB_TCP_RST)) == LB_TCP_RST && n->seq == 0;
}

/* It keeps the server's numbers, because the client's firewall would drop any others. */
lb_inline void lb_proof_make_keep_alive(struct lb_segment *s)
{
	s->tcp[LB_TCP_FLAGS] = LB_TCP_ACK;
	lb_segment_put(s, LB_TCP_SEQ, s->numbers.seq - 1);
}

/* For a server's segment whose entry has LB_CONN_UNPROVEN. Returns enum lb_direct_action; LB_DIRECT_TRACK: it may pass. */
lb_cold int lb_proof_reply(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_numbers *n;
	bool needs_proof;

	if (!env || !d)
		return LB_DIRECT_DROP;
	n = &d->segment.numbers;
	if (lb_proof_resets_probe(n))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE);
	if (!lb_proof_has_numbers(n))
		return n->payload && !(n->flags & LB_TCP_RST) ? lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE) : LB_DIRECT_TRACK;
	if (!(d->flow.conn.word & LB_CONN_ANSWERED) && !(n->flags & LB_TCP_SYN)) /* for lb_track_collision */
		return LB_DIRECT_TRACK;
	/* A bare ACK may answer the daemon's probe, which the client must answer in turn. */
	needs_proof = n->payload || (lb_conn_is_open(d->flow.conn.word) && !(n->flags & (LB_TCP_SYN | LB_TCP_FIN)));
	if (!needs_proof && lb_conn_is_finished(d->flow.conn.word))
		return LB_DIRECT_TRACK;
	if (lb_proof_try(env, d) == LB_PROOF_GIVEN)
		return LB_DIRECT_TRACK;
	lb_proof_remember(env, d);
	lb_proof_mark_mate(env, d, true);
	lb_event_report(env, &d->flow.conn, LB_EVENT_SERVER_SPOKE, 0);
	if (!needs_proof)
		return LB_DIRECT_TRACK;
	if (n->flags & LB_TCP_SYN) /* the server repeats it without the payload */
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE);
	if (n->payload && !LB_ENV_LEAVES_EDITS(env))
		lb_env_count(env, LB_REASON_PAYLOAD_WITHHELD);
	lb_proof_make_keep_alive(&d->segment);
	return LB_DIRECT_EDIT;
}

/*
 * A server still sends to the port of an expired flow, and nobody knows for which client. The entry stays at the end of its life,
 * so it proves nothing, but keeps the port until the known tick has caught up (lb_share_idle).
 */
lb_inline void lb_proof_hold_port(struct lb_env *env, const struct lb_directed *d)
{
	const uint64_t word = d->flow.conn.word;
	const int32_t timeout = lb_conn_timeout(env, 0, word);

	if ((word & LB_CONN_REPLY) && lb_conn_idle(word, d->now) > timeout)
		lb_note_time(env, &d->flow, d->now - (uint32_t)timeout, 0);
}

/*
 * UDP has no numbers, but a flow keeps its port for a known time after its last packet (lb_port_yields_udp). The copy's time is not
 * later than that packet's, so a copy that has not rested as long is the port's present flow. 1: it is, and its entry is proven.
 */
lb_cold int lb_proof_by_time(struct lb_env *env, struct lb_directed *d)
{
	uint32_t published_be, target_be;
	int32_t keeps_port;
	uint64_t word;

	if (!env || !d)
		return 0;
	word = d->flow.conn.word;
	published_be = lb_retry_port_be(&d->flow.conn);
	target_be = word & LB_CONN_REPLY ? (uint16_t)d->flow.conn.ports : d->flow.conn.to_ports >> 16;
	keeps_port = (int32_t)lb_conn_idle_limit(env, word);
	if (!(word & LB_CONN_ANSWERED) && keeps_port > LB_TICKS_UNANSWERED)
		keeps_port = LB_TICKS_UNANSWERED;
	if (keeps_port > LB_TICKS_COPY) /* the ticks of two nodes begin at different moments */
		keeps_port--;
	if (keeps_port > LB_TICKS_COPY && lb_expects_one_reply(lb_conn_options(env, word), published_be, target_be))
		keeps_port = LB_TICKS_COPY;
	if (lb_conn_idle(word, d->now) >= keeps_port) {
		lb_proof_hold_port(env, d);
		return 0;
	}
	lb_proof_mark(env, &d->flow, false);
	return 1;
}
#endif
