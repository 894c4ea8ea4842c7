/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_SOURCE_PORT_H
#define FL_LBTABLES_DIRECTOR_LB_SOURCE_PORT_H
/* Finds a new flow's source port: a free one, or one whose flow has ended. */
#include "lbtables/director/lb_port_share.h"
#include "lbtables/director/lb_proxy.h"
#include "lbtables/frontend/lb_client6.h"

enum {
	LB_PORT_PROBES_RESTED = 4,   /* after these, a port that was in use in this tick will do */
	LB_PORT_PROBES_FREE = 8,     /* then that of a half-open or a reset connection */
	LB_PORT_PROBES_STAMPED = 16, /* then one that costs the SYN its timestamp */
	LB_PORT_PROBES_SCARCE = 32,  /* then that of a UDP flow that was never answered */
	LB_PORT_FLOODED = 48,        /* after so many half-open or reset connections, the next one gives way at any age */
};

/*
 * For a new flow to a local server. If the client has an address of the node, as a masqueraded container does, the replies would
 * never pass the data plane. So the flow is not `local`, and gets its frontend's address as its source.
 */
lb_cold int lb_port_is_from_node(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	uint32_t client_be;

	if (!director || LB_ENV_HAIRPIN(env) || !(lb_conn_options(env, d->flow.conn.word) & LB_POOL_BY_ARP))
		return 0;
	client_be = (uint32_t)d->flow.conn.addrs;
	if (client_be == d->flow.conn.to_addrs >> 32) /* also if a former holder has relayed the packet */
		return 1;
	return LB_ENV_ROUTED(env) && lb_is_machines_address(lb_env_state(env), client_be);
}

/*
 * The same source is for a container that another node masquerades. That node's own sockets and checks go straight to the server,
 * and may use the same port. The servers of a service with a shared source do not expect the client's address.
 */
lb_cold int lb_port_is_from_peer(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_config *config = env && d ? lb_env_config(env) : (const struct lb_config *)0;
	uint32_t options;

	if (!config || !d->opening || d->placed || LB_ENV_HAIRPIN(env))
		return 0;
	options = lb_conn_options(env, d->flow.conn.word);
	if (!(options & LB_POOL_BY_ARP) || !(options >> LB_POOL_LAST_SHARE_SHIFT))
		return 0;
	return lb_client_is_node(env, config, (uint32_t)d->flow.conn.addrs);
}

/* That source, as an entry has it. */
lb_cold uint32_t lb_port_frontend_source(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	struct lb_directed6 *d6 = director ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const struct lb_address6 *frontend;

	if (!d || !director)
		return 0;
	if (!d6 || !(d->flow.conn.word & LB_CONN_SERVER6))
		return (uint32_t)(d->flow.conn.addrs >> 32);
	frontend = lb_env_address6(env, lb_handle_id((uint32_t)(d->flow.conn.addrs >> 32)));
	if (frontend)
		d6->flow.source = lb_addr6_read(&frontend->addr);
	return lb_conn_name(director, d6->flow.source);
}

/* A standby must get the replies to its own clients, so they use no source that nodes share. */
lb_inline bool lb_port_skips_sources(struct lb_env *env, const struct lb_directed *d)
{
	return LB_ENV_HAIRPIN(env) && lb_conn_options(env, d->flow.conn.word) >> LB_POOL_LAST_SHARE_SHIFT;
}

/* Writes fullnat's source towards an IPv6 server into struct lb_directed6, and returns whether it is the route's. */
lb_cold int lb_port_source6(struct lb_env *env, struct lb_directed *d, uint32_t pool_id, uint32_t probe)
{
	struct lb_directed6 *d6 = env && d ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const struct lb_server6 *server = d6 ? lb_env_server6(env, d->pick.server) : (const struct lb_server6 *)0;
	const struct lb_pool6 *pool = server ? lb_env_pool6(env, pool_id) : (const struct lb_pool6 *)0;
	uint64_t sources;

	if (!d6 || !server || !pool)
		return 0;
	sources = lb_port_skips_sources(env, d) ? 0 : lb_read_once(&pool->source_count);
	d6->flow.source =
	    lb_addr6_read(sources ? &pool->sources[(d->flow.hash + probe) % sources % LB_POOL_SOURCES_MAX] : &server->source);
	return lb_addr6_equal(d6->flow.source, lb_addr6_read(&server->source));
}

/* A translation between the families cannot keep the client's address. */
lb_inline bool lb_open_crosses(uint64_t word)
{
	return !(word & LB_CONN_CLIENT6) != !(word & LB_CONN_SERVER6);
}

/* Is the new flow's client in its nat server's subnet? The server's replies to it would then bypass the node. */
lb_cold int lb_port_is_for_neighbour(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_server *server = env && d ? lb_env_server(env, d->pick.server) : (const struct lb_server *)0;
	const uint32_t prefix = server ? (uint32_t)(lb_read_once(&server->hop) >> LB_HOP_PREFIX_SHIFT) : 0;
	const struct lb_directed6 *d6;

	if (!server || !prefix || LB_ENV_HAIRPIN(env) || (lb_conn_options(env, d->flow.conn.word) & LB_POOL_NO_HAIRPIN))
		return 0;
	d6 = lb_conn_client6(env);
	if (d6)
		return lb_addr6_equal(lb_addr6_mask(d6->flow.client, prefix), lb_addr6_mask(server->addr6, prefix));
	return !(((uint32_t)d->flow.conn.addrs ^ server->addr_be) & lb_prefix_mask_be(prefix));
}

/* Does the new flow get a source of the node? */
lb_inline bool lb_port_masquerades(struct lb_env *env, const struct lb_directed *d, uint32_t forward)
{
	if (forward == LB_FORWARD_LOCAL)
		return !(d->flow.conn.word & LB_CONN_LOCAL);
	return forward == LB_FORWARD_FULLNAT || (forward == LB_FORWARD_NAT && lb_port_is_for_neighbour(env, d));
}

/*
 * Writes the source address and port of this probe into d->flow's translation. The first probes of one client never
 * collide with each other, and a client that returns from the same port meets its former source port again.
 */
lb_inline int lb_port_propose(struct lb_env *env, struct lb_directed *d, uint32_t probe)
{
	const struct lb_director *director = lb_env_director(env);
	const struct lb_server *server = director ? lb_env_server(env, d->pick.server) : (const struct lb_server *)0;
	const struct lb_pool *pool = server ? lb_env_pool(env, server->pool) : (const struct lb_pool *)0;
	uint32_t first = LB_SOURCE_PORT_FIRST, count = 65536 - LB_SOURCE_PORT_FIRST, source_be, shared_be, place, sources;
	const struct lb_directed6 *d6;
	struct lb_conn *flow;
	bool masquerades;

	if (!director || !server || !pool)
		return 0;
	flow = &d->flow.conn;
	d6 = LB_ENV_DIRECTED6(env);
	masquerades = lb_port_masquerades(env, d, server->forward) || (d6 && lb_open_crosses(flow->word));
	if (!masquerades && !probe)
		return 1;
	if (probe)
		place = (uint32_t)lb_flow_hash_words(director->secret, d->flow.hash, probe);
	else
		place = (uint32_t)(lb_flow_hash_words(director->secret, flow->addrs, flow->ports >> 16) >> 40) +
			lb_swap16((uint16_t)flow->ports);
	source_be = (uint32_t)flow->addrs;
	if (masquerades && server->forward == LB_FORWARD_LOCAL) {
		source_be = lb_port_frontend_source(env, d);
	} else if (masquerades && d6 && (flow->word & LB_CONN_SERVER6)) {
		if (lb_port_source6(env, d, server->pool, probe)) {
			first = director->shared_first;
			count = director->shared_count;
		}
		source_be = lb_conn_name(director, d6->flow.source);
	} else if (masquerades) {
		sources = lb_port_skips_sources(env, d) ? 0 : LB_ONCE(pool->source_count);
		shared_be = LB_ONCE(server->source_be);
		source_be = sources ? LB_ONCE(pool->sources_be[(d->flow.hash + probe) % sources % LB_POOL_SOURCES_MAX]) : shared_be;
		if (source_be == shared_be) {
			first = director->shared_first;
			count = director->shared_count;
		}
	}
	if (masquerades) {
		const struct lb_port_range share =
		    lb_share_of(env, LB_PEEK(pool->options), flow->word & LB_CONN_UDP, probe, (struct lb_port_range){first, count});

		first = share.first;
		count = share.count;
	}
	if (!count)
		return 0;
	flow->to_addrs = flow->to_addrs >> 32 << 32 | source_be;
	flow->to_ports = (flow->to_ports & 0xffff0000) | lb_swap16((uint16_t)(first + place % count));
	return 1;
}

lb_cold int lb_port_candidate(struct lb_env *env, struct lb_directed *d, uint32_t probe)
{
	return env && d && lb_port_propose(env, d, probe);
}

enum lb_probe { LB_PROBE_TAKEN, LB_PROBE_FULL, LB_PROBE_BUSY, LB_PROBE_RACE };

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

lb_inline bool lb_port_yields_udp(struct lb_env *env, struct lb_directed *d, uint64_t word, uint32_t probe)
{
	if (lb_conn_is_replied(word))
		return lb_port_has_lapsed(env, d);
	return !(word & LB_CONN_ANSWERED) && probe >= LB_PORT_PROBES_SCARCE && lb_conn_idle(word, d->now) >= LB_TICKS_UNANSWERED;
}

/*
 * Would the TIME-WAIT of d->record accept the SYN? Its number must be above the old client's last (RFC 1122 section 4.2.2.13),
 * and for Linux its timestamp must not be older. The client with the latest clock would end up with all ports, so later
 * probes do without the timestamp.
 */
lb_inline bool lb_port_accepts(struct lb_directed *d, uint32_t options, uint32_t probe)
{
	const uint32_t lowered = options & LB_POOL_PROXY ? lb_proxy_length(d->flow.conn.word) : 0;

	if (!d->segment.length || !lb_number_before(d->record.conn.numbers[0], lb_segment_get(&d->segment, LB_TCP_SEQ) - lowered))
		return false;
	d->segment.unstamps = lb_record_is_newer(d);
	return !d->segment.unstamps || (probe >= LB_PORT_PROBES_STAMPED && !d->segment.fragment);
}

/*
 * Does the connection in d->other give its port to the new flow before its timeout? returns: its client has the new flow's address
 * and port, so it has given that connection up. The first row that fits decides.
 *
 *   its client   the connection                                          gives way
 *   another      is open                                                 never
 *   another      had a packet in this tick                               from LB_PORT_PROBES_RESTED on, by the rows below
 *   returns      was not established, and has the PROXY protocol         by the rows for either
 *   returns      was neither established nor reset, and has a record     by the rows for either
 *   returns      any                                                     at once
 *   either       has both FINs, which its record shows as acknowledged   at once
 *   either       is half-open                                            late
 *   either       was reset, and has a record or lacks a FIN              late
 *   either       any                                                     never
 *
 * Late means from LB_PORT_PROBES_FREE on, if the port has lapsed or the new flow has met more than LB_PORT_FLOODED such ports. The
 * record is that of the port's last close (lb_record.h). With one, the server's TIME-WAIT must also accept the SYN.
 */
lb_cold int lb_port_yields_tcp(struct lb_env *env, struct lb_directed *d, uint32_t probe, uint32_t returns)
{
	const uint64_t word = env && d ? d->other.conn.word : 0;
	uint32_t options;
	bool recorded, closed;

	if (!env || !d || (!returns && lb_conn_is_open(word)))
		return 0;
	/* Linux drops a SYN that arrives while close() still holds the old socket's lock. */
	if (!returns && probe < LB_PORT_PROBES_RESTED && lb_conn_idle(word, d->now) <= 0)
		return 0;
	options = lb_conn_options(env, d->flow.conn.word);
	closed = (word & LB_CONN_FINS) == LB_CONN_FINS;
	/* An unanswered SYN has left the earlier TIME-WAIT as it was. */
	recorded = !(options & LB_POOL_RESTS_PORTS) && ((word & LB_CONN_FIN_CLIENT) || !(word & LB_CONN_ANSWERED)) &&
		   lb_conn_has_lease(&d->other.conn) && lb_record_lookup(env, d, LB_RECORD_CLOSE);
	/* A SYN that met silence may fare better elsewhere. After the client's reset the server has let go of this port. */
	if (!(word & LB_CONN_ESTABLISHED) && ((options & LB_POOL_PROXY) || (recorded && !(word & LB_CONN_RESET))))
		returns = false;
	if (!returns && !(closed && recorded && (d->record.conn.word & LB_CONN_FINS) == LB_CONN_FINS)) {
		if (!lb_conn_is_half_open(word) && !((word & LB_CONN_RESET) && (recorded || !closed)))
			return 0;
		if (!lb_port_has_lapsed(env, d) && d->lapsed <= LB_PORT_FLOODED)
			return 0;
		if (probe < LB_PORT_PROBES_FREE)
			return 0;
	}
	return !recorded || lb_port_accepts(d, options, probe);
}

/*
 * Removes the entry of the port's last client, whose key is in d->record. A late packet of it must not reach the server.
 * d->other must be in the table by now. While the port is free, that client may get it again, with an entry that looks the same.
 */
lb_cold int lb_port_forget_client(struct lb_env *env, struct lb_directed *d)
{
	struct lb_directed6 *d6 = env && d ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;

	if (!env || !d)
		return 0;
	if (d6) { /* the lookup compares the whole address */
		d6->opened = d6->flow;
		d6->flow.client = d6->found.client;
	}
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_CONN_TRIES; i++) {
		if (!lb_conn_find(env, &d->record))
			break;
		if (lb_conn_opposite_addrs(&d->record.conn) != d->other.conn.addrs ||
		    lb_swap_ports(d->record.conn.to_ports) != d->other.conn.ports)
			break;
		if (lb_conn_remove(env, d->record.index, d->record.conn.word))
			break;
	}
	if (d6)
		d6->flow = d6->opened;
	return 1;
}

/* Removes the reply's entry in d->other, which holds the wanted port, if it may. returns: as for lb_port_yields_tcp. */
lb_inline bool lb_port_release(struct lb_env *env, struct lb_directed *d, uint32_t probe, bool returns)
{
	if (lb_conn_idle(d->other.conn.word, d->now) < lb_conn_timeout(env, 0, d->other.conn.word)) {
		if (d->other.conn.word & LB_CONN_UDP) {
			if (!returns && !lb_port_yields_udp(env, d, d->other.conn.word, probe))
				return false;
		} else if (!lb_port_yields_tcp(env, d, probe, returns)) {
			return false;
		}
	}
	return lb_conn_remove(env, d->other.index, d->other.conn.word);
}

/* Completes the entry for replies in d->other, which has its key. */
lb_inline void lb_port_describe(struct lb_directed *d)
{
	d->other.conn.to_addrs = lb_swap_addrs(d->flow.conn.addrs);
	d->other.conn.to_ports = lb_swap_ports(d->flow.conn.ports);
	d->other.conn.word = d->flow.conn.word | LB_CONN_REPLY;
}

/* Datagrams that are placed one by one share the entry for a server's replies. Replacing it could lose a reply. */
lb_cold int lb_port_renews(struct lb_env *env, struct lb_directed *d)
{
	struct lb_conn *entry = env && d ? lb_env_conn(env, d->other.index) : (struct lb_conn *)0;
	const uint64_t word = entry ? d->other.conn.word : 0;

	if (!entry || !(word & LB_CONN_COUNTED) || lb_conn_server(word) != d->pick.server)
		return 0;
	if (!(lb_conn_options(env, word) & LB_POOL_PER_DATAGRAM) || !lb_conn_is_mate(env, &d->flow.conn, &d->other.conn))
		return 0;
	return lb_conn_idle(word, d->now) <= 0 ||
	       __sync_val_compare_and_swap(&entry->word, word, (uint64_t)d->now << 32 | (uint32_t)word) == word;
}

/* Adds the entry for replies to the source port that d->flow names. */
lb_cold int lb_port_take(struct lb_env *env, struct lb_directed *d, uint32_t probe)
{
	struct lb_director *director = env && d ? lb_env_director(env) : (struct lb_director *)0;
	bool had_other_client = false;
	int claim;

	if (!director)
		return LB_PROBE_FULL;
	d->segment.unstamps = false;
	lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
	if (lb_conn_find(env, &d->other)) {
		if ((d->other.conn.word & LB_CONN_UDP) && lb_port_renews(env, d))
			return LB_PROBE_TAKEN;
		had_other_client = !lb_conn_is_mate(env, &d->flow.conn, &d->other.conn);
		if (!lb_port_release(env, d, probe, !had_other_client))
			return LB_PROBE_BUSY;
		lb_conn_key_opposite(&d->other.conn, &d->record.conn);
	}
	lb_port_describe(d);
	claim = lb_conn_insert(env, &d->other);
	if (claim != LB_CLAIMED)
		return claim == LB_CLAIM_RACE ? LB_PROBE_RACE : LB_PROBE_FULL;
	if (had_other_client)
		lb_port_forget_client(env, d);
	lb_server_filter_add(director, lb_server_filter_bit(&d->other.conn));
	return LB_PROBE_TAKEN;
}

/* enum lb_probe. An open connection must keep its client's port. */
lb_cold int lb_open_port(struct lb_env *env, struct lb_directed *d, uint32_t adopts)
{
	int result = LB_PROBE_BUSY;

	if (d)
		d->lapsed = 0;
	LB_NO_UNROLL
	for (uint32_t probe = 0; probe < LB_PORT_PROBES && result >= LB_PROBE_BUSY; probe++) {
		result = lb_port_candidate(env, d, probe) ? lb_port_take(env, d, probe) : LB_PROBE_BUSY;
		if (adopts)
			break;
	}
	return result;
}
#endif
