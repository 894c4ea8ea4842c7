/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_OPEN_H
#define FL_LBTABLES_DIRECTOR_LB_OPEN_H
/* Makes a flow: picks its server, takes a source port, and adds an entry for each direction. */
#include "lbtables/director/lb_conn.h"
#include "lbtables/director/lb_pool.h"
#include "lbtables/frontend/lb_rate.h"
#include "lbtables/packet/lb_packet.h"

enum {
	LB_PORT_PROBES = 64,
	LB_PORT_PROBES_FREE = 8, /* after these, a port that gives way will do */
};

/* The target supplies this CPU's counters of a server, or NULL. */
lb_inline struct lb_task_counters *lb_env_server_counters(struct lb_env *env, uint32_t id);

lb_inline int lb_direct_drop(struct lb_directed *d, uint32_t reason)
{
	d->reason = (uint8_t)reason;
	return LB_DIRECT_DROP;
}

lb_inline int lb_direct_icmp(struct lb_directed *d, uint8_t type, uint8_t code, uint32_t reason)
{
	d->icmp_type = type;
	d->icmp_code = code;
	d->icmp_mtu = 0;
	d->reason = (uint8_t)reason;
	return LB_DIRECT_ICMP;
}

lb_inline int lb_direct_reset(struct lb_directed *d)
{
	d->reason = LB_REASON_SERVER_RESET;
	return d->state & LB_CONN_RESET ? LB_DIRECT_DROP : LB_DIRECT_RESET;
}

/* The filter's bit for a reply's source. */
lb_inline uint32_t lb_server_filter_bit(const struct lb_conn *reply)
{
	return (uint32_t)((((uint64_t)(uint32_t)reply->addrs << 16 | (uint16_t)reply->ports) * 0x9e3779b97f4a7c15ULL) >> 48);
}
lb_inline bool lb_server_filter_has(const struct lb_director *director, uint32_t bit)
{
	return lb_read_once(&director->filter[bit / 64 % LB_SERVER_FILTER_WORDS]) >> (bit % 64) & 1;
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
	sources = lb_read_once(&pool->source_count);
	d6->flow.source =
	    lb_addr6_read(sources ? &pool->sources[(d->flow.hash + probe) % sources % LB_POOL_SOURCES_MAX] : &server->source);
	return lb_addr6_equal(d6->flow.source, lb_addr6_read(&server->source));
}

/* A translation between the families cannot keep the client's address. */
lb_inline bool lb_open_crosses(uint64_t word)
{
	return !(word & LB_CONN_CLIENT6) != !(word & LB_CONN_SERVER6);
}

/*
 * Writes the source address and port of this probe into d->flow's translation. The first probes of one client never
 * collide with each other, and a client that returns from the same port meets its former source port again.
 */
lb_cold int lb_port_candidate(struct lb_env *env, struct lb_directed *d, uint32_t probe)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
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
	masquerades = server->forward == LB_FORWARD_FULLNAT || (d6 && lb_open_crosses(flow->word));
	if (!masquerades && !probe)
		return 1;
	place = probe ? (uint32_t)lb_flow_hash_words(director->secret, d->flow.hash, probe)
		      : (uint32_t)(lb_flow_hash_words(director->secret, flow->addrs, flow->ports >> 16) >> 40) +
			    lb_swap16((uint16_t)flow->ports);
	source_be = (uint32_t)flow->addrs;
	if (masquerades && d6 && (flow->word & LB_CONN_SERVER6)) {
		if (lb_port_source6(env, d, server->pool, probe)) {
			first = director->shared_first;
			count = director->shared_count;
		}
		source_be = lb_conn_name(director, d6->flow.source);
	} else if (masquerades) {
		sources = LB_ONCE(pool->source_count);
		shared_be = LB_ONCE(server->source_be);
		source_be = sources ? LB_ONCE(pool->sources_be[(d->flow.hash + probe) % sources % LB_POOL_SOURCES_MAX]) : shared_be;
		if (source_be == shared_be) {
			first = director->shared_first;
			count = director->shared_count;
		}
	}
	if (!count)
		return 0;
	flow->to_addrs = flow->to_addrs >> 32 << 32 | source_be;
	flow->to_ports = (flow->to_ports & 0xffff0000) | lb_swap16((uint16_t)(first + place % count));
	return 1;
}

enum lb_probe { LB_PROBE_TAKEN, LB_PROBE_FULL, LB_PROBE_BUSY, LB_PROBE_RACE };

/* Removes the entry in d->other, which holds the wanted port, if it may. */
lb_inline bool lb_port_release(struct lb_env *env, const struct lb_director *director, struct lb_directed *d, uint32_t probe)
{
	const uint64_t word = d->other.conn.word;
	int32_t ticks = lb_conn_timeout(env, director, 0, word);

	if (probe >= LB_PORT_PROBES_FREE && lb_conn_yields_port(word, ticks) < ticks)
		ticks = lb_conn_yields_port(word, ticks);
	/* The same client's sequence numbers and timestamps have risen, so the server's TIME-WAIT accepts its SYN. */
	return (lb_conn_is_mate(env, &d->flow.conn, &d->other.conn) || lb_conn_idle(word, d->now) >= ticks) &&
	       lb_conn_remove(env, d->other.index, word);
}

/* Adds the entry for replies to the source port that d->flow names. */
lb_cold int lb_port_take(struct lb_env *env, struct lb_directed *d, uint32_t probe)
{
	struct lb_director *director = env && d ? lb_env_director(env) : (struct lb_director *)0;
	uint32_t bit;
	int claim;

	if (!director)
		return LB_PROBE_FULL;
	lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
	if (lb_conn_find(env, &d->other) && !lb_port_release(env, director, d, probe))
		return LB_PROBE_BUSY;
	d->other.conn.to_addrs = lb_swap_addrs(d->flow.conn.addrs);
	d->other.conn.to_ports = lb_swap_ports(d->flow.conn.ports);
	d->other.conn.word = d->flow.conn.word | LB_CONN_REPLY;
	claim = lb_conn_insert(env, &d->other);
	if (claim != LB_CLAIMED)
		return claim == LB_CLAIM_RACE ? LB_PROBE_RACE : LB_PROBE_FULL;
	bit = lb_server_filter_bit(&d->other.conn);
	if (!lb_server_filter_has(director, bit))
		__sync_fetch_and_or(&director->filter[bit / 64 % LB_SERVER_FILTER_WORDS], 1ULL << (bit % 64));
	return LB_PROBE_TAKEN;
}

/* The client's bound server, or 0. It leaves the lookup in d->other, and removes a binding that no longer holds. */
lb_cold uint32_t lb_open_bound(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_pool *pool = env && d ? lb_env_pool(env, d->pick.pool) : (const struct lb_pool *)0;
	const struct lb_server *server;
	uint32_t state;
	uint64_t word;

	if (!pool)
		return 0;
	lb_conn_key_bound(env, (uint32_t)d->flow.conn.addrs, d->pick.pool, pool, &d->other.conn);
	if (!lb_conn_find(env, &d->other))
		return 0;
	word = d->other.conn.word;
	server = lb_env_server(env, lb_conn_server(word));
	state = server ? lb_acquire(server, state) : (uint32_t)LB_SERVER_FREE;
	if (server && (state == LB_SERVER_ACTIVE || state == LB_SERVER_DRAIN) && server->pool == d->pick.pool &&
	    server->addr_be == (uint32_t)d->other.conn.to_addrs && LB_ONCE(server->ifindex) &&
	    lb_conn_idle(word, d->now) < (int32_t)LB_ONCE(pool->affinity_ticks)) {
		lb_conn_touch(env, &d->other, d->now, 0);
		return lb_conn_server(word);
	}
	lb_conn_remove(env, d->other.index, word);
	return 0;
}

/* Binds the client to d->pick.server. If two CPUs do so at once, later flows follow the first entry. */
lb_inline void lb_open_bind(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_server *server = lb_env_server(env, d->pick.server);

	d->other.conn.to_addrs = server ? server->addr_be : 0;
	d->other.conn.to_ports = 0;
	d->other.conn.word = (uint64_t)d->now << 32 | d->pick.server << 16 | LB_CONN_LIVE | LB_CONN_BINDING |
			     (lb_conn_client6(env) ? LB_CONN_CLIENT6 : 0);
	lb_conn_insert(env, &d->other);
}

/* For the ring. It is the same on every node, so it takes no name of an IPv6 address. */
lb_inline uint64_t lb_open_hash(struct lb_env *env, const struct lb_config *config, const struct lb_pool *pool,
				const struct lb_conn *flow, uint32_t scheduler)
{
	const uint32_t prefix = scheduler == LB_POOL_HASH ? LB_ONCE(pool->prefix) : 0;
	const struct lb_directed6 *d6 = lb_conn_client6(env);

	if (d6 && !prefix)
		return d6->hash;
	if (d6)
		return lb_flow_hash_words(config->key,
					  lb_addr6_fold(config->key[0], lb_addr6_mask(d6->flow.client, LB_ONCE(pool->prefix6))), 0);
	return lb_source_hash(config, prefix, (uint32_t)flow->addrs,
			      lb_flow_hash_words(config->key, flow->addrs, (flow->word & LB_CONN_UDP) << 32 | flow->ports));
}

/* Sets d->pick.server; 0: there is none. An open connection goes only where every node would have sent its SYN. */
lb_inline uint32_t lb_open_pick(struct lb_env *env, struct lb_directed *d, bool adopts)
{
	const struct lb_config *config = lb_env_config(env);
	const struct lb_pool *pool = config ? lb_env_pool(env, d->pick.pool) : (const struct lb_pool *)0;
	const struct lb_conn *flow;
	uint32_t scheduler;

	if (!config || !pool)
		return 0;
	scheduler = LB_ONCE(pool->scheduler);
	flow = &d->flow.conn;
	d->pick.full = false;
	d->pick.unlimited = adopts || (flow->word & LB_CONN_UDP);
	d->pick.server = 0;
	if (LB_ONCE(pool->affinity_ticks)) {
		d->flow.conn.word |= LB_CONN_BOUND;
		d->pick.server = lb_open_bound(env, d);
	}
	if (d->pick.server || (adopts && scheduler != LB_POOL_HASH && scheduler != LB_POOL_FO))
		return d->pick.server;
	if (lb_pool_schedule(env, &d->pick, lb_open_hash(env, config, pool, flow, scheduler)) && (flow->word & LB_CONN_BOUND))
		lb_open_bind(env, d);
	return d->pick.server;
}

/* Fills d->flow for the picked server, but for the source port. Returns its enum lb_forward.
 * hairpin: the node is the client. It gets its replies anyway, and a server need not have the address that it asked for. */
lb_inline uint32_t lb_open_translate(struct lb_directed *d, const struct lb_server *server, bool hairpin)
{
	struct lb_conn *flow = &d->flow.conn;
	const uint32_t forward = hairpin && server->forward >= LB_FORWARD_DR ? (uint32_t)LB_FORWARD_NAT : server->forward;

	flow->word |= (uint64_t)d->now << 32 | d->pick.server << 16 | (d->state & LB_CONN_CLOSING);
	flow->to_addrs = flow->addrs;
	flow->to_ports = flow->ports;
	if (forward >= LB_FORWARD_DR) {
		flow->word |= LB_CONN_ONE_WAY;
		return forward;
	}
	if (forward == LB_FORWARD_LOCAL)
		flow->word |= LB_CONN_LOCAL;
	flow->to_addrs = (uint64_t)server->addr_be << 32 | (uint32_t)flow->addrs;
	flow->to_ports = (uint32_t)(server->port_be ? server->port_be : d->target_port_be) << 16 | (uint16_t)flow->ports;
	return forward;
}

/* enum lb_probe. An open connection must keep its client's port. */
lb_cold int lb_open_port(struct lb_env *env, struct lb_directed *d, uint32_t adopts)
{
	int result = LB_PROBE_BUSY;

	LB_NO_UNROLL
	for (uint32_t probe = 0; probe < LB_PORT_PROBES && result >= LB_PROBE_BUSY; probe++) {
		result = lb_port_candidate(env, d, probe) ? lb_port_take(env, d, probe) : LB_PROBE_BUSY;
		if (adopts)
			break;
	}
	return result;
}

lb_inline bool lb_open_adopts(const struct lb_directed *d)
{
	return !d->opening && !(d->flow.conn.word & LB_CONN_UDP);
}

/* Notes the families of a new flow. False: the way of forwarding cannot cross them, which the writer prevents. */
lb_inline bool lb_open_families(struct lb_directed6 *d6, struct lb_conn *flow, const struct lb_server *server)
{
	flow->word |= (d6->flow.client.half[0] ? LB_CONN_CLIENT6 : 0U) | (lb_server_is_ipv6(server) ? LB_CONN_SERVER6 : 0U);
	d6->flow.source = d6->flow.client;
	return !lb_open_crosses(flow->word) || server->forward == LB_FORWARD_FULLNAT || server->forward >= LB_FORWARD_IPIP;
}

/* The second half of lb_open, for d->pick.server. */
lb_inline int lb_open_picked(struct lb_env *env, struct lb_directed *d, const struct lb_server *server, bool adopts)
{
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	struct lb_task_counters *counters;
	uint32_t forward;
	int port;

	lb_fence(env); /* the pick has read the server's ifindex, which the writer stores after the rest of its route */
	if (!d6 && lb_server_is_ipv6(server))
		return LB_DIRECT_IPV6;
	if (d6 && !lb_open_families(d6, &d->flow.conn, server))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_ROUTE);
	forward = lb_open_translate(d, server, LB_ENV_HAIRPIN(env));
	d->flow.conn.word |= d->state & lb_conn_awaited(&d->flow.conn);
	if (adopts && (forward == LB_FORWARD_FULLNAT || forward == LB_FORWARD_LOCAL))
		return lb_direct_reset(d);
	port = forward < LB_FORWARD_DR ? lb_open_port(env, d, adopts) : LB_PROBE_TAKEN;
	if (port == LB_PROBE_BUSY)
		return adopts ? lb_direct_reset(d) : lb_direct_drop(d, LB_REASON_DROP_SOURCE_PORTS);
	if (port == LB_PROBE_RACE)
		return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	if (port == LB_PROBE_FULL || lb_conn_insert(env, &d->flow) != LB_CLAIMED)
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_FLOWS);
	if (adopts)
		lb_env_count(env, LB_REASON_SERVER_ADOPTED);
	if (d->opening)
		lb_outcome_server_syn(env, &d->flow.conn);
	counters = lb_env_server_counters(env, d->pick.server);
	if (counters)
		counters->flows++;
	return LB_DIRECT_TO_SERVER;
}

#ifndef LB_ENV_HANDS_PICKS
#define LB_ENV_HANDS_PICKS (LB_ENV_SKB || LB_ENV_HAS_IPV6)
#endif

/* XDP and DPDK cannot hand a pick to lb_direct6. A second pick at tc would skip the IPv6 server's turn. */
lb_inline bool lb_open_is_left_to_tc(struct lb_env *env, uint32_t pool_id)
{
	const struct lb_pool *pool = LB_ENV_HANDS_PICKS ? (const struct lb_pool *)0 : lb_env_pool(env, pool_id);

	return pool && LB_ONCE(pool->has_ipv6);
}

/*
 * Makes the flow of a packet whose lookup in d->flow has missed. Returns LB_DIRECT_TO_SERVER, or a refusal, or
 * LB_DIRECT_IPV6 with d->pick.server for lb_direct6.
 */
lb_cold int lb_open(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_settings *settings = env && d ? lb_env_settings(env, d->ring) : (const struct lb_settings *)0;
	const struct lb_server *server;
	bool adopts;

	if (!settings)
		return d ? lb_direct_drop(d, LB_REASON_DROP_INTERNAL) : LB_DIRECT_DROP;
	if (LB_ENV_PAUSED(env))
		return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	d->flow.conn.word &= LB_CONN_KIND;
	d->pick.pool = LB_PEEK(settings->pool);
	d->pick.server = 0;
	d->pick.ipv4_only = false;
	if (lb_open_is_left_to_tc(env, d->pick.pool))
		return LB_DIRECT_IPV6;
	adopts = lb_open_adopts(d);
	if (d->opening && LB_PEEK(settings->rate) && !lb_rate_charge(env, d->ring, (uint32_t)d->flow.conn.addrs, 1))
		return lb_direct_drop(d, LB_REASON_DROP_RATE);
	server = lb_open_pick(env, d, adopts) ? lb_env_server(env, d->pick.server) : (const struct lb_server *)0;
	if (!server)
		return adopts ? lb_direct_reset(d)
			      : lb_direct_icmp(d, LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE,
					       d->pick.full ? LB_REASON_SERVERS_FULL : LB_REASON_ICMP_UNREACHABLE);
	return lb_open_picked(env, d, server, adopts);
}
#endif
