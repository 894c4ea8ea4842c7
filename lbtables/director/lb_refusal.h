/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_REFUSAL_H
#define FL_LBTABLES_DIRECTOR_LB_REFUSAL_H
/*
 * Tells a closed port's reset from that of a collision.
 *
 * After a SYN flood a server may keep a forged handshake on a source port that the node has given to a real client. The server
 * answers that client's SYN with a bare ACK. The client resets the forged handshake, and repeats its SYN. But one SYN in 67,000
 * lies in the handshake's window, and the server then resets both (RFC 793 section 3.9), just as a closed port would.
 *
 * So each such ACK puts the resets of that address and port in *doubt*, for as long as a server keeps a handshake. The node
 * turns a reset in doubt into the ACK that the other clients get. A closed port sends only resets, so the first of those ends the
 * doubt after a moment, unless another collision renews it. That moment also lets tc arrive at the same edit as XDP.
 *
 *   word  63   40 39                 0
 *         | tag  | the end of the doubt |     in moments
 */
#include "lbtables/director/lb_lease.h"
#include "lbtables/director/lb_segment.h"

enum {
	LB_MOMENT_SHIFT = 24, /* 17 ms: longer than a step of the kernel's coarse clock */
	LB_DOUBT_TAG_SHIFT = 64 - LB_MOMENT_SHIFT,
	LB_DOUBT_MOMENTS = LB_TICKS_REST << (LB_TICK_SHIFT - LB_MOMENT_SHIFT),
	LB_DOUBT_LAST_MOMENTS = 2,  /* at least one whole */
	LB_REFUSAL_SHIFT = 1 << 30, /* of the acknowledged number, which no client accepts then */
};

/* Returns the word for the sender of d->flow's reply, or NULL. *now: what it would hold if the doubt ended in this moment. */
lb_inline uint64_t *lb_refusal_doubt_of(struct lb_env *env, const struct lb_directed *d, uint64_t *now)
{
	const struct lb_director *director = lb_env_director(env);
	struct lb_director_state *state = lb_env_state(env);
	uint64_t hash;

	if (!director || !state || !lb_conn_is_masqueraded(&d->flow.conn))
		return (uint64_t *)0;
	hash = lb_flow_hash_words(director->secret, (uint32_t)d->flow.conn.addrs, (uint16_t)d->flow.conn.ports);
	*now = hash >> LB_DOUBT_TAG_SHIFT << LB_DOUBT_TAG_SHIFT | lb_env_now_ns(env) >> LB_MOMENT_SHIFT;
	return &state->doubts[hash % LB_DOUBTS];
}

/* For a server's bare ACK of a SYN, in d->segment. A TIME-WAIT sends that too, even after its port has closed. */
lb_cold int lb_refusal_note_collision(struct lb_env *env, struct lb_directed *d)
{
	uint64_t now = 0, *doubt;

	if (!env || !d || lb_lease_has_sent(env, d))
		return 0;
	doubt = lb_refusal_doubt_of(env, d, &now);
	if (doubt && lb_read_once(doubt) != now + LB_DOUBT_MOMENTS)
		lb_write_once(doubt, now + LB_DOUBT_MOMENTS);
	return 0;
}

/* For a server's reset of a SYN, in d->segment. 1: it is in doubt, and has become a bare ACK. */
lb_cold int lb_refusal_hide(struct lb_env *env, struct lb_directed *d)
{
	uint64_t now = 0, *doubt = env && d ? lb_refusal_doubt_of(env, d, &now) : (uint64_t *)0;
	const uint64_t word = doubt ? lb_read_once(doubt) : 0;

	if (!doubt || (word ^ now) >> LB_DOUBT_TAG_SHIFT || word <= now || d->segment.fragment)
		return 0;
	if (word > now + LB_DOUBT_LAST_MOMENTS)
		__sync_val_compare_and_swap(doubt, word, now + LB_DOUBT_LAST_MOMENTS);
	d->segment.tcp[LB_TCP_FLAGS] = LB_TCP_ACK;
	lb_segment_put(&d->segment, LB_TCP_ACK_SEQ, d->segment.numbers.ack + LB_REFUSAL_SHIFT);
	return 1;
}
#endif
