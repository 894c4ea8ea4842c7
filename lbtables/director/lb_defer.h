/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DEFER_H
#define FL_LBTABLES_DIRECTOR_LB_DEFER_H
/*
 * The packets that a node leaves to another node, or to that node's copies.
 *
 * A router or a server may go on sending to a former holder. That node cannot trust its flows: they lag, or have stopped with its
 * daemon, and the holder gives their source ports to other clients. So a standby relays such packets, as if their sender had
 * followed.
 *
 * The successor in turn cannot tell a UDP flow's first datagram from a later one. So it opens none until it has the last copies.
 * It does so only where servers reply, because nobody else repeats a dropped datagram.
 *
 * Until then, a connection that it knows may also have ended, and a later one may have its client's port or its source port. The
 * successor would send that one's segments to the wrong socket, whose reset ends it. So it drops the segments of closed
 * connections and the resets that answer a stray segment. The last copies then replace the stale entries. But a client's first SYN
 * replaces an open one, and the last copies are those of its earlier connections (lbtables/copies/import.c).
 *
 * An inner link has no NIC, and leads to containers, guests or a VPN. A standby's kernel forwards its packets to the holder,
 * and may masquerade them. The holder leaves them to its kernel too, which routes them back into the data plane. So a container is
 * the same client before and after a move. Only a flow that began without the holder's kernel goes on without it.
 */
#include "lbtables/director/lb_open.h"

lb_inline bool lb_defers(const struct lb_director *director, uint32_t reason, uint32_t is_ipv6)
{
	return LB_PEEK(director->defers) & (is_ipv6 ? reason << LB_DEFERS_IPV6_SHIFT : reason);
}

/* A daemon may end at any moment of a takeover, so the data plane keeps the time itself. */
lb_inline bool lb_has_just_taken_over(struct lb_env *env, const struct lb_director *director)
{
	return (uint16_t)((lb_env_now_ns(env) >> LB_TICK_SHIFT) - LB_PEEK(director->took_over)) < LB_TICKS_COPY;
}

/* For a client's packet, with d->ring. The holder's packets for a server on this node, and the node's own, stay. */
lb_cold int lb_is_for_holder(struct lb_env *env, const struct lb_directed *d, uint32_t is_ipv6)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || d->placed || LB_ENV_HAIRPIN(env) || !lb_defers(director, LB_DEFERS_TO_HOLDER, is_ipv6))
		return 0;
	return (lb_ring_options(env, d->ring) & LB_POOL_BY_ARP) != 0;
}

/* For a client's packet, with d->ring. */
lb_cold int lb_is_for_kernel(struct lb_env *env, const struct lb_directed *d, uint32_t is_ipv6)
{
	(void)is_ipv6;
	if (!env || !d || d->placed || !LB_ENV_INNER(env, is_ipv6))
		return 0;
	return (lb_ring_options(env, d->ring) & LB_POOL_BY_ARP) != 0;
}

/* Would each node give a client's flow the same server and source? A fullnat flow without sources survives no move anyway. */
lb_inline bool lb_pool_needs_no_copies(struct lb_env *env, uint32_t id)
{
	const struct lb_pool *pool = lb_env_pool(env, id);
	const struct lb_pool6 *pool6;

	if (!pool || LB_PEEK(pool->scheduler) != LB_POOL_HASH || LB_PEEK(pool->source_count))
		return false;
	if (!LB_PEEK(pool->has_ipv6))
		return true;
	pool6 = lb_env_pool6(env, id);
	return pool6 && !LB_PEEK(pool6->source_count);
}

/*
 * For a client's packet that has no flow, with d->target_port_be.
 * A flow that ends with its first datagram or reply has no later one.
 */
lb_cold int lb_awaits_last_copies(struct lb_env *env, const struct lb_directed *d, uint32_t is_ipv6)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_settings *settings;
	uint32_t options;

	if (!director || d->placed || !(d->flow.conn.word & LB_CONN_UDP))
		return 0;
	if (!lb_defers(director, LB_DEFERS_TO_COPIES, is_ipv6) || !lb_has_just_taken_over(env, director))
		return 0;
	settings = lb_env_settings(env, d->ring);
	if (!settings || lb_pool_needs_no_copies(env, LB_PEEK(settings->pool)))
		return 0;
	if (!lb_server_filter_has(director, lb_server_filter_bit_of_replies(LB_PEEK(settings->pool), &d->flow.conn)))
		return 0;
	options = lb_ring_options(env, d->ring);
	if (!(options & LB_POOL_BY_ARP) || (options & LB_POOL_PER_DATAGRAM))
		return 0;
	return !lb_expects_one_reply(options, d->flow.conn.ports >> 16, d->target_port_be);
}

lb_inline bool lb_is_amid_handover(struct lb_env *env, const struct lb_director *director)
{
	return (LB_PEEK(director->defers) & LB_DEFERS_EITHER_TO_COPIES) && lb_has_just_taken_over(env, director);
}

/* May the former holder still send the copy of a connection that has followed the one with this word? */
lb_cold int lb_may_be_superseded(struct lb_env *env, uint64_t word)
{
	const struct lb_director *director = env ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || !lb_is_amid_handover(env, director))
		return 0;
	return !(word & (LB_CONN_UDP | LB_CONN_ONE_WAY | LB_CONN_LOCAL)) && (lb_conn_options(env, word) & LB_POOL_BY_ARP);
}

/* Has d->flow's client opened a flow here since the handover? It leaves the key in d->other. */
lb_cold int lb_client_has_returned(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director)
		return 0;
	lb_conn_key_returned(director, &d->flow.conn, &d->other.conn);
	return lb_conn_find(env, &d->other);
}

/* For a SYN that opens a flow, with d->ring. */
lb_cold int lb_client_note_return(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || !lb_is_amid_handover(env, director) || !(lb_ring_options(env, d->ring) & LB_POOL_BY_ARP))
		return 0;
	if (lb_client_has_returned(env, d))
		return 0;
	return lb_open_note_time(env, d);
}

/* For a segment that has found the entry with this word. The reset that answers a stray ACK has none itself. */
lb_inline bool lb_awaits_later_connection(struct lb_env *env, uint64_t word, uint32_t tcp_flags)
{
	const bool has_ended = lb_conn_is_finished(word) || (word & LB_CONN_RESET);
	const bool answers_stray = (tcp_flags & (LB_TCP_RST | LB_TCP_ACK)) == LB_TCP_RST;

	return (has_ended || answers_stray) && lb_may_be_superseded(env, word);
}

/* Does the packet with the key in d->flow come from a server's port, and go to none of the machine's own addresses? */
lb_inline bool lb_may_be_reply(struct lb_env *env, const struct lb_director *director, const struct lb_directed *d,
			       uint32_t destination_be)
{
	return lb_may_be_from_server(director, lb_env_state(env), &d->flow.conn) &&
	       !lb_is_machines_address(lb_env_state(env), destination_be);
}

/* Is the flow with this word one that the holder directs? */
lb_inline bool lb_is_holders_flow(struct lb_env *env, const struct lb_director *director, uint64_t word, uint32_t is_ipv6)
{
	return lb_defers(director, LB_DEFERS_TO_HOLDER, is_ipv6) && (lb_conn_options(env, word) & LB_POOL_BY_ARP);
}

/* For a reply whose entry is in d->flow. Only a source that has moved leads to the holder: a nat server names the client. */
lb_cold int lb_is_known_reply_for_holder(struct lb_env *env, const struct lb_directed *d, uint32_t is_ipv6)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || LB_ENV_HAIRPIN(env) || (d->flow.conn.word & LB_CONN_LOCAL))
		return 0;
	if (!lb_is_holders_flow(env, director, d->flow.conn.word, is_ipv6))
		return 0;
	if (!((d->flow.conn.addrs ^ d->flow.conn.to_addrs) >> 32))
		return 0;
	return !lb_is_machines_address(lb_env_state(env), (uint32_t)(d->flow.conn.addrs >> 32));
}

/* Has no service the port to which the packet with the key in d->flow goes? */
lb_inline bool lb_is_for_no_service(struct lb_env *env, const struct lb_directed *d)
{
	const uint32_t index = lb_port_index((uint16_t)(d->flow.conn.ports >> 16), d->flow.conn.word & LB_CONN_UDP);

	return !lb_port_read(env, index, (uint32_t)(d->flow.conn.addrs >> 32)).ring;
}

/* For a packet to a frontend's address that has no flow. The kernel itself routes those to a floating address. */
lb_cold int lb_is_unknown_reply_for_holder(struct lb_env *env, const struct lb_directed *d, uint32_t destination_be,
					   uint32_t is_ipv6)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || LB_ENV_HAIRPIN(env) || !lb_defers(director, LB_DEFERS_TO_HOLDER, is_ipv6))
		return 0;
	return lb_may_be_reply(env, director, d, destination_be) && lb_is_for_no_service(env, d);
}

lb_inline int lb_direct_relay(struct lb_directed *d)
{
	d->reason = LB_REASON_RELAYED;
	return LB_DIRECT_RELAY;
}
#endif
