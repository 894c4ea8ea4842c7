/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_SOURCE_PORT_H
#define FL_LBTABLES_DIRECTOR_LB_SOURCE_PORT_H
/* Takes a new flow's source port: a free one, or one whose flow has ended. */
#include "lbtables/director/lb_node_port.h"
#include "lbtables/director/lb_port_probe.h"

/* After a new flow has found so many ports in use, it takes */
enum {
	LB_PORT_TRIED_SOME = 8,  /* that of a half-open or a reset connection */
	LB_PORT_TRIED_MANY = 32, /* that of a UDP flow that was never answered, or of a connection that its server has closed */
	LB_PORT_FLOODED = 48,    /* the next half-open or reset one at any age, if all were such */
};

/* Those before LB_PROBE_BUSY end the search. */
enum lb_probe { LB_PROBE_TAKEN, LB_PROBE_FULL, LB_PROBE_REPEAT, LB_PROBE_BUSY, LB_PROBE_RACE };

/*
 * May the port of a flow that has probably ended give way? The more such ports a new flow has met, the sooner: after 4 s at
 * first, and at last after a quarter of a tick. So the oldest go first, and a real handshake outlasts a flood.
 */
lb_inline bool lb_port_has_lapsed(struct lb_env *env, struct lb_directed *d)
{
	const uint32_t quarters = (uint32_t)(lb_env_now_ns(env) >> (LB_TICK_SHIFT - 2));
	const int32_t age = (int32_t)(quarters - 4 * ((uint32_t)(d->other.conn.word >> 32) + 1));
	const uint32_t met = d->lapsed++;

	return age >= (met < 16 ? 16 >> (met / 4) : 1);
}

/* Does the UDP flow in d->other give its port to another client? */
lb_cold int lb_port_yields_udp(struct lb_env *env, struct lb_directed *d)
{
	uint64_t word;
	int32_t idle;

	if (!env || !d)
		return 0;
	word = d->other.conn.word;
	idle = lb_share_idle(env, word, d->now);
	if (idle >= lb_conn_timeout(env, 0, word))
		return 1;
	if (lb_conn_is_replied(word))
		return lb_port_has_lapsed(env, d);
	return !(word & LB_CONN_ANSWERED) && d->tried >= LB_PORT_TRIED_MANY && idle >= LB_TICKS_UNANSWERED;
}

/* Finds the client's entry of the port in d->other. In and out: d->record, which has its key. */
lb_inline bool lb_port_find_client(struct lb_env *env, struct lb_directed *d)
{
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	bool is_found;

	if (d6) { /* the lookup compares the whole address */
		d6->opened = d6->flow;
		d6->flow.client = d6->found.client;
	}
	is_found = lb_conn_find(env, &d->record);
	if (d6)
		d6->flow = d6->opened;
	return is_found && lb_conn_opposite_addrs(&d->record.conn) == d->other.conn.addrs &&
	       lb_swap_ports(d->record.conn.to_ports) == d->other.conn.ports;
}

/* Has the client left the open connection in d->other? A silent one may still be there, unless the server is waiting for it. */
lb_inline bool lb_port_is_abandoned(struct lb_env *env, struct lb_directed *d)
{
	const int32_t patience = d->tried < LB_PORT_TRIED_MANY ? LB_TICKS_ABANDONED : LB_TICKS_REST;

	if ((d->other.conn.word & LB_CONN_FIN_SERVER) && lb_conn_idle(d->other.conn.word, d->now) >= patience)
		return true;
	lb_conn_key_opposite(&d->other.conn, &d->record.conn);
	if (!lb_port_find_client(env, d))
		return lb_conn_idle(d->other.conn.word, d->now) >= LB_TICKS_REST;
	return lb_conn_ignored_for(d->record.conn.word, d->other.conn.word, d->now) >= LB_TICKS_ABANDONED;
}

/*
 * Does the connection in d->other give its port to the new flow before its timeout? returns: its client has the new flow's address
 * and port, so it has given that connection up. The first row that fits decides.
 *
 *   its client   the connection                                          gives way
 *   returns      was not established, and has the PROXY protocol         by the rows for either
 *   returns      was neither established nor reset, and has numbers      by the rows for either
 *   returns      any                                                     at once
 *   another      is open                                                 if ports are short, and it is abandoned
 *   either       has finished, and has numbers                           at once
 *   either       has closed, and a spare lease accepts the SYN           from LB_PROBE_ANY on
 *   either       is half-open                                            late
 *   either       was reset, and has numbers or lacks a FIN               late
 *   either       any                                                     never
 *
 * Late means from LB_PORT_TRIED_SOME on, if the port has lapsed or the new flow has met more than LB_PORT_FLOODED such ports. The
 * numbers are those of the port's lease, which have accepted the SYN.
 */
lb_cold int lb_port_yields_tcp(struct lb_env *env, struct lb_directed *d, uint32_t returns)
{
	bool has_numbers;
	uint64_t word;

	if (!env || !d)
		return 0;
	word = d->other.conn.word;
	has_numbers = d->lease.next & LB_LEASE_INHERITED;
	/* A SYN that met silence may fare better elsewhere. After the client's reset the server has let go of this port. */
	if (!(word & LB_CONN_ESTABLISHED) && ((d->options & LB_POOL_PROXY) || (has_numbers && !(word & LB_CONN_RESET))))
		returns = false;
	if (returns || (lb_conn_is_finished(word) && has_numbers))
		return 1;
	if (lb_conn_rests_port(word))
		return lb_probe_uses_leases(d) && lb_probe_spare(env, d);
	if (lb_conn_is_open(word))
		return d->is_short && lb_port_is_abandoned(env, d);
	if (!lb_conn_is_half_open(word)) {
		if (!(word & LB_CONN_RESET))
			return 0;
		if ((word & LB_CONN_FINS) == LB_CONN_FINS && !has_numbers)
			return 0;
	}
	if (!lb_port_has_lapsed(env, d) && d->lapsed <= LB_PORT_FLOODED)
		return 0;
	return d->tried >= LB_PORT_TRIED_SOME;
}

/*
 * Removes the entry of the port's last client, whose key is in d->record. A late packet of it must not reach the server.
 * d->other must be in the table by now. While the port is free, that client may get it again, with an entry that looks the same.
 */
lb_cold int lb_port_forget_client(struct lb_env *env, struct lb_directed *d)
{
	LB_NO_UNROLL
	for (uint64_t i = 0; env && d && i < LB_CONN_TRIES; i++)
		if (!lb_port_find_client(env, d) || lb_conn_remove(env, d->record.index, d->record.conn.word))
			break;
	return 1;
}

/* May the reply's entry in d->other, which holds the wanted port, be removed? returns: as for lb_port_yields_tcp. */
lb_inline bool lb_port_yields(struct lb_env *env, struct lb_directed *d, bool returns)
{
	if (d->other.conn.word & LB_CONN_UDP)
		return returns || lb_port_yields_udp(env, d);
	if (lb_conn_idle(d->other.conn.word, d->now) >= lb_conn_timeout(env, 0, d->other.conn.word))
		return true;
	return lb_port_yields_tcp(env, d, returns);
}

/* For the port whose key is in d->other. False: another CPU has changed its lease since the probe. */
lb_inline bool lb_port_take_lease(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_lease *lease;

	if (!d->lease.next)
		return true;
	lease = lb_lease_at(env, d->lease.next >> LB_LEASE_PAGE_SHIFT, lb_lease_place(&d->other.conn));
	return lease && __sync_val_compare_and_swap(&lease->word, d->lease.old, d->lease.next) == d->lease.old;
}

/* Completes the entry for replies in d->other, which has its key. */
lb_inline void lb_port_describe(struct lb_directed *d)
{
	d->other.conn.to_addrs = lb_swap_addrs(d->flow.conn.addrs);
	d->other.conn.to_ports = lb_swap_ports(d->flow.conn.ports);
	d->other.conn.word = d->flow.conn.word | LB_CONN_REPLY;
}

/*
 * A client's datagrams that are placed one by one share the entry for a server's replies, because replacing it could lose a reply.
 * All clients share those that pass no reply.
 */
lb_cold int lb_port_renews(struct lb_env *env, struct lb_directed *d)
{
	struct lb_conn *entry = env && d ? lb_env_conn(env, d->other.index) : (struct lb_conn *)0;
	const uint64_t word = entry ? d->other.conn.word : 0;

	if (!entry || !(word & LB_CONN_COUNTED) || !lb_conn_is_mate(env, &d->flow.conn, &d->other.conn))
		return 0;
	if (!lb_conn_passes_no_reply(word) && (lb_conn_server(word) != d->pick.server || !(d->options & LB_POOL_PER_DATAGRAM)))
		return 0;
	return lb_conn_idle(word, d->now) <= 0 ||
	       __sync_val_compare_and_swap(&entry->word, word, (uint64_t)d->now << 32 | (uint32_t)word) == word;
}

/* Makes up for a lookup that lb_direct_syn.h has put off. It must come before the first write. */
lb_cold int lb_open_repeats(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director)
		return 1;
	if (d->repeat == LB_REPEAT_UNKNOWN) {
		lb_conn_fetch(env, director, d->flow.hash);
		d->record = d->flow;
		d->repeat = lb_conn_find_away(env, director, &d->record) ? LB_REPEAT_YES : LB_REPEAT_NO;
	}
	return d->repeat;
}

/*
 * Adds the entry for replies to the source port that d->flow names. has_port: lb_port_propose's result. The verifier would follow
 * a test in the caller's loop once for each probe.
 */
lb_cold int lb_port_take(struct lb_env *env, struct lb_directed *d, int has_port)
{
	struct lb_director *director = env && d ? lb_env_director(env) : (struct lb_director *)0;
	const struct lb_director_state *state = director ? lb_env_state(env) : (const struct lb_director_state *)0;
	bool is_held, forgets_client = false;
	int claim;

	if (!director || !state)
		return LB_PROBE_FULL;
	if (d->repeat && lb_open_repeats(env, d))
		return LB_PROBE_REPEAT;
	if (!has_port || lb_node_port_is_avoided(state, d) || lb_node_port_is_for_probes(d))
		return LB_PROBE_BUSY;
	lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
	d->other.hash = lb_conn_hash(director, &d->other.conn);
	lb_conn_fetch(env, director, d->other.hash);
	is_held = lb_conn_find_away(env, director, &d->other);
	if (is_held) {
		const bool returns = lb_conn_is_mate(env, &d->flow.conn, &d->other.conn);

		if ((d->other.conn.word & LB_CONN_UDP) && lb_port_renews(env, d))
			return LB_PROBE_TAKEN;
		if (!lb_port_yields(env, d, returns)) {
			d->tried++;
			return LB_PROBE_BUSY;
		}
		/* Each packet of a finished connection looks for its mate, which spares this SYN a cache miss. */
		forgets_client = !returns && !lb_conn_is_finished(d->other.conn.word);
		lb_conn_key_opposite(&d->other.conn, &d->record.conn);
	}
	if (!lb_port_take_lease(env, d))
		return LB_PROBE_RACE;
	if (is_held && !lb_conn_remove(env, d->other.index, d->other.conn.word))
		return LB_PROBE_BUSY;
	lb_port_describe(d);
	claim = lb_conn_insert(env, &d->other);
	if (claim != LB_CLAIMED)
		return claim == LB_CLAIM_RACE ? LB_PROBE_RACE : LB_PROBE_FULL;
	if (forgets_client)
		lb_port_forget_client(env, d);
	lb_server_filter_add(director, lb_server_filter_bit(&d->other.conn));
	return LB_PROBE_TAKEN;
}

/* Goes on to the next probe, or to the next search of lb_port_probe.h. 0: the last one is over. */
lb_cold int lb_port_next_probe(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director)
		return 0;
	d->probe++;
	if (d->probe == LB_PROBES_IN_WINDOW && d->window && lb_probe_uses_leases(d)) {
		d->window = d->tried = d->probe = 0;
	} else if (d->probe == LB_PORT_PROBES && d->opening && !d->is_short && lb_share_reaches_all(director, d)) {
		d->is_short = true;
		d->tried = d->lapsed = d->probe = 0;
	}
	return d->probe < LB_PORT_PROBES;
}

/* enum lb_probe. An open connection must keep its client's port. */
lb_cold int lb_open_port(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d, uint32_t adopts)
{
	struct lb_director_state *state = env && d ? lb_env_state(env) : (struct lb_director_state *)0;
	int result = LB_PROBE_BUSY;

	if (!state)
		return LB_PROBE_FULL;
	d->tried = d->lapsed = d->probe = 0;
	d->is_short = false;
	d->window = lb_conn_passes_no_reply(d->flow.conn.word) ? LB_NO_REPLY_PORTS : 0;
	if (lb_probe_uses_leases(d)) {
		d->probe = (uint8_t)lb_probe_first(lb_read_once16(&state->scarcity[d->pick.server % LB_SERVERS_MAX]), d->now);
		d->window = lb_probe_window(env, state, d->pick.server);
	}
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_PROBES_IN_WINDOW + 2 * LB_PORT_PROBES; i++) {
		result = lb_port_take(env, d, lb_port_propose(env, d, d->probe));
		if ((d->flow.conn.word & LB_CONN_UDP) && result == LB_PROBE_TAKEN && lb_node_port_gives_back(env, hook, d))
			result = LB_PROBE_BUSY;
		if (result < LB_PROBE_BUSY || adopts || !lb_port_next_probe(env, d))
			break;
	}
	if (lb_probe_uses_leases(d))
		lb_probe_note_last(state, d, d->probe);
	return result;
}
#endif
