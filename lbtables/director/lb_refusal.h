/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_REFUSAL_H
#define FL_LBTABLES_DIRECTOR_LB_REFUSAL_H
/*
 * Tells a closed port's reset from that of a collision, where no retry hides it anyway (lb_retry.h).
 *
 * After a SYN flood a server may keep a forged handshake on a source port that the node has given to a real client. The server
 * answers that client's SYN with a bare ACK. The client resets the forged handshake, and repeats its SYN. But one SYN in 67,000
 * lies in the handshake's window, and the server then resets both (RFC 793 section 3.9), just as a closed port would.
 *
 * So the node turns a reset into the ACK that the other clients get, if its server's address and port has shown a collision no
 * longer ago than a server keeps a handshake. That proves little: old sockets answer so after their port has closed, and a server
 * may shed load by resets. But those send many resets, and collisions cause few. So the node hides one, and then no other until
 * it has seen LB_COLLISIONS_A_RESET more collisions.
 *
 * Linux repeats its first SYN at once after such an ACK, but a later one only after its backoff. So lb_refusal_is_in_doubt asks for
 * more before it makes that client wait.
 *
 * CPUs write without a lock, and a lost write only changes which reset is hidden.
 */
#include "lbtables/director/lb_lease.h"
#include "lbtables/director/lb_segment.h"

enum {
	LB_COLLISIONS_A_RESET = 256, /* about the root of 67,000, so that both kinds of error are as rare */
	LB_COLLISION_WAYS = 4,
};

lb_inline int32_t lb_collision_age(const struct lb_collision *c, uint32_t now)
{
	return (int32_t)(now - lb_read_once32(&c->tick));
}

/* The place with this tag, or else the oldest of the set. */
lb_inline struct lb_collision *lb_collision_in_set(struct lb_collision *set, uint32_t tag, uint32_t now)
{
	struct lb_collision *oldest = set;

	for (uint32_t way = 0; way < LB_COLLISION_WAYS; way++) {
		if (lb_read_once32(&set[way].tag) == tag)
			return &set[way];
		if (lb_collision_age(&set[way], now) > lb_collision_age(oldest, now))
			oldest = &set[way];
	}
	return oldest;
}

/* The place for the sender of d->flow's reply, or NULL. It may be another sender's, with another tag than *tag. */
lb_inline struct lb_collision *lb_collision_of(struct lb_env *env, const struct lb_directed *d, uint32_t *tag)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	struct lb_director_state *state = director ? lb_env_state(env) : (struct lb_director_state *)0;
	uint64_t hash;

	if (!director || !state || !lb_conn_is_masqueraded(&d->flow.conn))
		return (struct lb_collision *)0;
	hash = lb_flow_hash_words(director->secret, (uint32_t)d->flow.conn.addrs, (uint16_t)d->flow.conn.ports);
	*tag = (uint32_t)(hash >> 32);
	return lb_collision_in_set(&state->collisions[hash & (LB_COLLISIONS - LB_COLLISION_WAYS)], *tag, d->now);
}

/* The address and port of the client, folded, from the entry for replies. */
lb_inline uint32_t lb_collision_client(const struct lb_conn *reply)
{
	return (uint32_t)(reply->to_addrs >> 32) ^ reply->to_ports;
}

/* For a server's bare ACK of a SYN, in d->segment. That of a known TIME-WAIT is no collision. */
lb_cold int lb_refusal_note_collision(struct lb_env *env, struct lb_directed *d)
{
	uint32_t tag = 0, owed;
	struct lb_collision *c = lb_collision_of(env, d, &tag);

	if (!c || lb_lease_has_sent(env, d))
		return 0;
	owed = lb_read_once32(&c->owed);
	if (owed) /* a sender that takes another's place takes this count too */
		lb_write_once32(&c->owed, lb_collision_age(c, d->now) < LB_TICKS_REST ? owed - 1 : 0);
	lb_write_once32(&c->tag, tag);
	lb_write_once32(&c->tick, d->now);
	lb_write_once32(&c->client, lb_collision_client(&d->flow.conn));
	return 0;
}

/* It is the same at tc as in XDP, for a hidden reset changes no entry. The client's repeated SYN does. */
lb_inline uint32_t lb_refusal_name(const struct lb_directed *d)
{
	const uint64_t word = d->flow.conn.word;

	return (d->segment.numbers.ack + d->flow.conn.ports) ^ (uint32_t)word ^ (uint32_t)(word >> 32);
}

/* May a collision have caused this reset? */
lb_inline bool lb_refusal_is_in_doubt(const struct lb_collision *c, const struct lb_directed *d)
{
	const int32_t age = lb_collision_age(c, d->now);

	/* The first SYN, perhaps after a forged handshake's SYN-ACK. */
	if (d->flow.conn.word & (LB_CONN_AWAITED | LB_CONN_ANSWERED))
		return age < LB_TICKS_REST;
	if (lb_read_once32(&c->client) == lb_collision_client(&d->flow.conn)) /* its first SYN lay outside the window */
		return false;
	return age < LB_TICKS_SETTLED;
}

/* For a server's reset of a SYN, in d->segment. 1: it may be a collision's, and has become a bare ACK. */
lb_cold int lb_refusal_hide(struct lb_env *env, struct lb_directed *d)
{
	uint32_t tag = 0;
	struct lb_collision *c = lb_collision_of(env, d, &tag);

	if (!c || lb_read_once32(&c->tag) != tag || !lb_refusal_is_in_doubt(c, d) || d->segment.fragment)
		return 0;
	if (lb_read_once32(&c->owed) && lb_read_once32(&c->hidden) != lb_refusal_name(d))
		return 0;
	lb_write_once32(&c->owed, LB_COLLISIONS_A_RESET);
	lb_write_once32(&c->hidden, lb_refusal_name(d));
	lb_segment_make_stray(&d->segment);
	return 1;
}
#endif
