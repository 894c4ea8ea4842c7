/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_OPEN_H
#define FL_LBTABLES_DIRECTOR_LB_OPEN_H
/* Makes a flow: picks its server, takes a source port, and adds an entry for each direction. */
#include "lbtables/director/lb_listener.h"
#include "lbtables/director/lb_retry.h"
#include "lbtables/director/lb_source_port.h"
#include "lbtables/frontend/lb_rate.h"
#include "lbtables/packet/lb_packet.h"

enum { LB_OPEN_SERVERS = 4, LB_PORT_DNS_BE = LB_BE16(53), LB_PORT_NTP_BE = LB_BE16(123) };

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

/* Does a packet with this verdict leave its client without a flow? */
lb_inline bool lb_reason_refuses(uint32_t reason)
{
	switch (reason) {
	case LB_REASON_ICMP_UNREACHABLE:
	case LB_REASON_SERVERS_FULL:
	case LB_REASON_DROP_ACCESS:
	case LB_REASON_DROP_RATE:
	case LB_REASON_DROP_SOURCE_PORTS:
	case LB_REASON_DROP_SERVER_FLOWS:
		return true;
	default:
		return false;
	}
}

/* For any packet that is not forwarded, from the target that counts it. */
lb_cold int lb_direct_report_refusal(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_settings *settings;

	if (!env || !d || !LB_ENV_EVENTS(env) || !lb_reason_refuses(d->reason))
		return 0;
	if (!d->opening && !(d->flow.conn.word & LB_CONN_UDP))
		return 0;
	settings = lb_env_settings(env, d->ring);
	if (settings)
		lb_event_report(env, &d->flow.conn, LB_EVENT_REFUSED,
				(uint32_t)d->reason << LB_EVENT_REASON_SHIFT | LB_PEEK(settings->pool));
	return 0;
}

/* For a client's packet, before anything can make it a retry. */
lb_inline void lb_open_reset(struct lb_directed *d)
{
	d->last = 0;
	d->pick.avoided = 0;
	d->pick.is_retry = false;
	d->pick.is_last_resort = false;
}

/* The client's bound server, or 0. It leaves the lookup in *binding, and removes a binding that no longer holds. */
lb_cold uint32_t lb_open_bound(struct lb_env *env, struct lb_lookup *binding, const struct lb_pick *pick, uint32_t client_be,
			       uint32_t now)
{
	const struct lb_pool *pool = env && binding && pick ? lb_env_pool(env, pick->pool) : (const struct lb_pool *)0;
	const struct lb_server *server;
	uint32_t state;
	uint64_t word;

	if (!pool)
		return 0;
	lb_conn_key_bound(env, client_be, pick->pool, pool, &binding->conn);
	if (!lb_conn_find(env, binding))
		return 0;
	word = binding->conn.word;
	server = lb_env_server(env, lb_conn_server(word));
	state = server ? lb_acquire(server, state) : (uint32_t)LB_SERVER_FREE;
	if (state == LB_SERVER_EJECTED && !pick->unlimited)
		state = LB_SERVER_FAILED;
	if (server && lb_server_keeps_udp(state) && server->pool == pick->pool &&
	    server->addr_be == (uint32_t)binding->conn.to_addrs && LB_ONCE(server->ifindex) &&
	    lb_conn_idle(word, now) < (int32_t)LB_ONCE(pool->affinity_ticks)) {
		lb_conn_touch(env, binding, now, 0);
		return lb_conn_server(word);
	}
	lb_conn_remove(env, binding->index, word);
	return 0;
}

/* Binds the client to a server. If two CPUs do so at once, later flows follow the first entry. */
lb_inline void lb_open_bind(struct lb_env *env, struct lb_lookup *binding, uint32_t id, uint32_t now)
{
	const struct lb_server *server = lb_env_server(env, id);

	binding->conn.to_addrs = server ? server->addr_be : 0;
	binding->conn.to_ports = 0;
	binding->conn.word =
	    (uint64_t)now << 32 | id << 16 | LB_CONN_LIVE | LB_CONN_BINDING | (lb_conn_client6(env) ? LB_CONN_CLIENT6 : 0);
	lb_conn_insert(env, binding);
}

/* For the ring. It is the same on every node, so it takes no name of an IPv6 address. */
lb_inline uint64_t lb_open_hash(struct lb_env *env, const struct lb_config *config, const struct lb_pool *pool, uint32_t pool_id,
				const struct lb_conn *flow, uint32_t scheduler)
{
	const uint32_t prefix = scheduler == LB_POOL_HASH ? LB_ONCE(pool->prefix) : 0;
	const struct lb_directed6 *d6 = lb_conn_client6(env);

	if ((flow->word & LB_CONN_UDP) && scheduler == LB_POOL_HASH && (LB_PEEK(pool->options) & LB_POOL_PER_DATAGRAM)) {
		uint64_t *cursor = lb_pool_cursor(env, pool_id);

		return cursor ? __sync_fetch_and_add(cursor, 1) * 0x9e3779b97f4a7c15ULL : 0;
	}
	if (d6 && !prefix)
		return d6->hash;
	if (d6)
		return lb_flow_hash_words(config->key,
					  lb_addr6_fold(config->key[0], lb_addr6_mask(d6->flow.client, LB_ONCE(pool->prefix6))), 0);
	return lb_source_hash(config, prefix, (uint32_t)flow->addrs,
			      lb_flow_hash_words(config->key, flow->addrs, (flow->word & LB_CONN_UDP) << 32 | flow->ports));
}

/* Sets pick->server; 0: there is none. An open connection goes only where every node would have sent its SYN. */
lb_inline uint32_t lb_open_pick(struct lb_env *env, struct lb_conn *flow, struct lb_lookup *binding, struct lb_pick *pick,
				uint32_t now, bool adopts)
{
	const struct lb_config *config = lb_env_config(env);
	struct lb_pool *pool = config ? lb_env_pool(env, pick->pool) : (struct lb_pool *)0;
	uint32_t scheduler;
	uint64_t hash;

	if (!config || !pool)
		return 0;
	scheduler = LB_ONCE(pool->scheduler);
	pick->full = false;
	pick->unlimited = adopts || (flow->word & LB_CONN_UDP);
	pick->server = 0;
	if (LB_ONCE(pool->affinity_ticks)) {
		flow->word |= LB_CONN_BOUND;
		pick->server = lb_open_bound(env, binding, pick, (uint32_t)flow->addrs, now);
	}
	if (pick->server || (adopts && scheduler != LB_POOL_HASH && scheduler != LB_POOL_FO))
		return pick->server;
	hash = lb_open_hash(env, config, pool, pick->pool, flow, scheduler);
	if (!lb_pool_schedule(env, pick, hash) && !lb_pool_last_resort(env, pick, hash))
		return 0;
	if (flow->word & LB_CONN_BOUND)
		lb_open_bind(env, binding, pick->server, now);
	return pick->server;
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

/* After LB_DIRECT_EDIT. */
lb_inline int lb_direct_onward(const struct lb_directed *d)
{
	return d->flow.conn.word & LB_CONN_REPLY ? LB_DIRECT_TO_CLIENT : LB_DIRECT_TO_SERVER;
}

lb_inline bool lb_expects_one_reply(uint32_t options, uint32_t published_be, uint32_t target_be)
{
	return (options & LB_POOL_ONE_REPLY) ||
	       (!(options & LB_POOL_MANY_REPLIES) && (published_be == LB_PORT_DNS_BE || published_be == LB_PORT_NTP_BE ||
						      target_be == LB_PORT_DNS_BE || target_be == LB_PORT_NTP_BE));
}

/* After lb_open_translate: a flow to a local server may keep its destination, or need another source. */
lb_inline void lb_open_local(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	if (lb_listener_keeps_frontend(env, hook, &d->flow.conn))
		return;
	if (lb_port_is_from_node(env, d) || lb_port_is_from_peer(env, d))
		d->flow.conn.word &= ~(uint64_t)LB_CONN_LOCAL;
}

/* Fills d->flow for d->pick.server. Returns LB_DIRECT_OPEN if it lacks only its entries, or else the verdict. */
lb_cold int lb_open_prepare(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	const struct lb_server *server = env && d ? lb_env_server(env, d->pick.server) : (const struct lb_server *)0;
	struct lb_directed6 *d6 = server ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	uint32_t forward, options;

	if (!env || !d || !server)
		return d ? lb_direct_drop(d, LB_REASON_DROP_INTERNAL) : LB_DIRECT_DROP;
	lb_fence(env); /* the pick has read the server's ifindex, which the writer stores after the rest of its route */
	d->flow.conn.word &= LB_CONN_KIND | LB_CONN_BOUND;
	d->segment.length = d->segment.unstamps = 0;
	if (!d6 && lb_server_is_ipv6(server))
		return LB_DIRECT_IPV6;
	if (d6 && !lb_open_families(d6, &d->flow.conn, server))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_ROUTE);
	forward = lb_open_translate(d, server, LB_ENV_HAIRPIN(env));
	if (forward == LB_FORWARD_LOCAL)
		lb_open_local(env, hook, d);
	d->flow.conn.word |= d->state & lb_conn_awaited(&d->flow.conn);
	options = lb_conn_options(env, d->flow.conn.word);
	if ((options & LB_POOL_BY_ARP) && forward != LB_FORWARD_LOCAL && !LB_ENV_HAIRPIN(env) && LB_ENV_ROUTED(env))
		d->flow.conn.word |= LB_CONN_ROUTED;
	if ((d->flow.conn.word & LB_CONN_UDP) && (options & LB_POOL_PER_DATAGRAM))
		d->flow.conn.word |= LB_CONN_COUNTED;
	d->options = (uint16_t)options;
	if (d->flow.conn.word & LB_CONN_ONE_WAY)
		return LB_DIRECT_OPEN;
	d->masquerades = lb_port_masquerades(env, d, forward) || (d6 && lb_open_crosses(d->flow.conn.word));
	if (d->masquerades)
		forward = LB_FORWARD_FULLNAT;
	if ((d->flow.conn.word & LB_CONN_UDP) && (options & LB_POOL_NO_REPLY) == LB_POOL_NO_REPLY)
		d->flow.conn.word |= LB_CONN_NO_REPLY | LB_CONN_COUNTED;
	if (lb_open_adopts(d))
		return forward == LB_FORWARD_NAT && !(options & LB_POOL_PROXY) ? LB_DIRECT_OPEN : lb_direct_reset(d);
	if (!d->opening && forward == LB_FORWARD_FULLNAT &&
	    lb_expects_one_reply(options, d->flow.conn.ports >> 16, d->flow.conn.to_ports >> 16))
		d->flow.conn.word |= LB_CONN_COUNTED;
	if (d->opening && ((options & LB_POOL_PROXY) || (lb_probe_uses_leases(d) && !d->segment.numbers.flags)) &&
	    !lb_segment_read(env, hook, &d->segment))
		return lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
	return LB_DIRECT_OPEN;
}

/* For a SYN that has its flow. */
lb_cold int lb_open_edit(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	const bool proxies = d && (d->options & LB_POOL_PROXY) && !(d->flow.conn.word & LB_CONN_ONE_WAY);

	if (!env || !d || (!proxies && !d->segment.unstamps))
		return LB_DIRECT_TO_SERVER;
	if (!d->segment.length && !lb_segment_read(env, hook, &d->segment))
		return lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
	if (d->segment.unstamps)
		lb_segment_blank(&d->segment, d->segment.stamp_at, LB_TCP_STAMP_LEN);
	if (proxies && !lb_proxy_open(env, d, lb_probe_keeps_ports(d)))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_FLOWS);
	return lb_segment_finish(env, hook, &d->segment) ? LB_DIRECT_EDIT : lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
}

lb_inline void lb_open_count(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_task_counters *counters;

	if (d->opening)
		lb_outcome_server_syn(env, &d->flow.conn);
	if (LB_ENV_EVENTS(env)) /* saves the call */
		lb_event_report(env, &d->flow.conn, LB_EVENT_OPENED, lb_open_adopts(d) ? LB_OPENING_ADOPTION : d->pick.is_retry);
	counters = lb_env_server_counters(env, d->pick.server);
	if (counters)
		counters->flows++;
}

/*
 * Only the entry for replies has found room. Those of refused SYNs would pass for a flood, in which admitted handshakes are
 * evicted. A datagram's stays, because it may be shared.
 */
lb_inline int lb_open_give_up(struct lb_env *env, struct lb_directed *d)
{
	if (!(d->flow.conn.word & (LB_CONN_ONE_WAY | LB_CONN_UDP)))
		lb_conn_remove(env, d->other.index, d->other.conn.word);
	return lb_direct_drop(d, LB_REASON_DROP_SERVER_FLOWS);
}

/* The second half of lb_open, for d->pick.server. A server without a free port passes an unbound client to the next one. */
lb_inline int lb_open_picked(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	int port = LB_PROBE_BUSY;

	d->pick.first = (uint16_t)d->pick.server;
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_OPEN_SERVERS; i++) {
		const int action = lb_open_prepare(env, hook, d);

		if (action != LB_DIRECT_OPEN)
			return action;
		port = d->flow.conn.word & LB_CONN_ONE_WAY ? LB_PROBE_TAKEN : lb_open_port(env, hook, d, lb_open_adopts(d));
		if (port != LB_PROBE_BUSY || lb_open_adopts(d) || (d->flow.conn.word & LB_CONN_BOUND) ||
		    !lb_pool_next(env, &d->pick) || d->pick.server == d->pick.first)
			break;
	}
	if (port == LB_PROBE_BUSY)
		return lb_open_adopts(d) ? lb_direct_reset(d) : lb_direct_drop(d, LB_REASON_DROP_SOURCE_PORTS);
	if (port == LB_PROBE_RACE || (d->repeat && lb_open_repeats(env, d)))
		return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	if (port == LB_PROBE_FULL)
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_FLOWS);
	if (lb_conn_insert(env, &d->flow) != LB_CLAIMED) {
		if (!lb_conn_passes_no_reply(d->flow.conn.word))
			return lb_open_give_up(env, d);
		d->flow.index = UINT32_MAX; /* the entry would only have kept its next datagram at this server */
	}
	if (lb_open_adopts(d))
		lb_env_count(env, LB_REASON_SERVER_ADOPTED);
	lb_open_count(env, d);
	if ((d->segment.has_payload || d->pick.is_last_resort) && d->opening)
		lb_history_note(env, hook, d);
	return d->segment.length || d->segment.unstamps ? lb_open_edit(env, hook, d) : LB_DIRECT_TO_SERVER;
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

/* The first half of lb_open. LB_DIRECT_OPEN: d->pick.server is to get the flow. */
lb_inline int lb_open_choose(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_settings *settings = lb_env_settings(env, d->ring);
	bool adopts;

	if (!settings)
		return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
	if (LB_ENV_PAUSED(env))
		return lb_direct_drop(d, LB_REASON_FLOW_HELD);
	d->flow.conn.word &= LB_CONN_KIND;
	d->pick.pool = LB_PEEK(settings->pool);
	d->pick.server = 0;
	d->pick.ipv4_only = false;
	if (lb_open_is_left_to_tc(env, d->pick.pool))
		return LB_DIRECT_IPV6;
	adopts = lb_open_adopts(d);
	if (d->opening && LB_PEEK(settings->rate) && !d->pick.is_retry &&
	    !lb_rate_charge(env, d->ring, (uint32_t)d->flow.conn.addrs, 1))
		return lb_direct_drop(d, LB_REASON_DROP_RATE);
	if (d->placed && lb_pool_own(env, &d->pick))
		return LB_DIRECT_OPEN;
	if (!lb_open_pick(env, &d->flow.conn, &d->other, &d->pick, d->now, adopts))
		return adopts ? lb_direct_reset(d)
			      : lb_direct_icmp(d, LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE,
					       d->pick.full ? LB_REASON_SERVERS_FULL : LB_REASON_ICMP_UNREACHABLE);
	return LB_DIRECT_OPEN;
}

/* Inserts an entry with the key in d->other that holds only the time. It gives way like a half-open flow. */
lb_inline int lb_open_note_time(struct lb_env *env, struct lb_directed *d)
{
	d->other.conn.to_addrs = d->other.conn.to_ports = 0;
	d->other.conn.word = (uint64_t)d->now << 32 | LB_CONN_MISSED;
	return lb_conn_insert(env, &d->other);
}

/* May a peer still send the copy of this unknown connection? */
lb_cold int lb_open_awaits_copy(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	const uint32_t awaits = director ? LB_PEEK(director->awaits) : 0;

	if (!director || awaits != LB_AWAITS_BRIEFLY)
		return awaits != LB_AWAITS_NOTHING;
	d->other.conn.addrs = d->flow.conn.addrs;
	d->other.conn.ports = d->flow.conn.ports;
	d->other.conn.word = LB_CONN_MISSED;
	if (lb_conn_find(env, &d->other))
		return lb_conn_idle(d->other.conn.word, d->now) < LB_TICKS_COPY;
	return lb_open_note_time(env, d) != LB_CLAIM_FULL;
}

/*
 * Makes the flow of a packet whose lookup in d->flow has missed, as far as d->repeat knows. Returns LB_DIRECT_TO_SERVER or
 * LB_DIRECT_EDIT, or a refusal, or LB_DIRECT_IPV6 with d->pick.server for lb_direct6.
 */
lb_cold int lb_open(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	int action;

	if (!env || !d)
		return d ? lb_direct_drop(d, LB_REASON_DROP_INTERNAL) : LB_DIRECT_DROP;
	if (lb_open_adopts(d) && !d->placed && lb_open_awaits_copy(env, d))
		return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
	if (d->flow.conn.word & LB_CONN_REPLY) /* of a lost connection (lb_direct_stray) */
		return lb_direct_reset(d);
	action = lb_open_choose(env, d);
	if (action != LB_DIRECT_OPEN)
		return action;
	if (d->pick.is_last_resort && lb_retry_is_spent(env, hook, d))
		return lb_direct_icmp(d, LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE, LB_REASON_SERVERS_FULL);
	return lb_open_picked(env, hook, d);
}
#endif
