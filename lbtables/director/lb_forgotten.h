/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_FORGOTTEN_H
#define FL_LBTABLES_DIRECTOR_LB_FORGOTTEN_H
/*
 * Handshakes that the node has forgotten in a SYN flood, while a server keeps them for a minute.
 *
 * The next SYN on such a source port gets a bare ACK, which makes its client reset the old handshake. But if the SYN's number lies
 * in that handshake's window, the server resets both (RFC 793 section 3.9), and that looks like a closed port. The node then
 * withholds the reset. The client's repeated SYN finds the port free, or is refused again.
 */
#include "lbtables/director/lb_conn.h"

/* The entry with this word gives way before its timeout. */
lb_cold int lb_forgotten_note(struct lb_env *env, uint64_t word, uint32_t now)
{
	const bool is_kept = lb_conn_is_half_open(word) && (word & (LB_CONN_ANSWERED | LB_CONN_RESET)) == LB_CONN_ANSWERED;
	struct lb_pool *pool = env && is_kept ? lb_conn_pool(env, word) : (struct lb_pool *)0;

	if (pool && lb_read_once32(&pool->forgotten_until) != now + LB_TICKS_REST)
		lb_write_once32(&pool->forgotten_until, now + LB_TICKS_REST);
	return 1;
}

/* For a server's reset before any other answer: may a forgotten handshake have caused it? Only a first SYN is in doubt. */
lb_cold int lb_forgotten_may_refuse(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_pool *pool = env && d ? lb_conn_pool(env, d->flow.conn.word) : (const struct lb_pool *)0;

	if (!pool || !(d->flow.conn.word & LB_CONN_AWAITED) || !lb_conn_is_masqueraded(&d->flow.conn))
		return 0;
	/* Another CPU may have read the clock later. */
	return lb_read_once32(&pool->forgotten_until) - d->now - 1 < LB_TICKS_REST + LB_TICKS_SETTLED;
}
#endif
