/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIAL_SERVER_H
#define FL_LBTABLES_DIRECTOR_LB_DIAL_SERVER_H
/*
 * Connects a TCP socket of this machine (lb_socket.h) straight to a server, at the server's own address whatever its way of
 * forwarding. The kernel routes such a connection, so it has no flow and adds nothing to the server's load. Only a
 * socket of the node that asks for an IPv6 frontend can reach the IPv6 servers.
 */
#include "lbtables/director/lb_task_share.h"
#include "lbtables/frontend/lb_socket.h"

lb_inline bool lb_dial_is_ipv4_only(const struct lb_dial *dial)
{
	return !dial->frontend6 || !dial->home;
}

/* A scan of a pool's members. */
struct lb_dial_members {
	uint64_t members, hash;
	uint32_t total;   /* of the weights so far */
	uint32_t addr_be; /* 0: loopback */
	uint16_t port_be, target_port_be;
	bool weighs;
};

/* 1: this member is a program on the node that listens where the socket connects. */
lb_cold int lb_dial_is_listener(struct lb_env *env, const struct lb_dial_members *scan, uint32_t position)
{
	const struct lb_server *server = env && scan ? lb_env_server(env, lb_env_cell(env, lb_run_first(scan->members) + position))
						     : (const struct lb_server *)0;

	return server && server->forward == LB_FORWARD_LOCAL && (!scan->addr_be || scan->addr_be == server->addr_be) &&
	       (server->port_be ? server->port_be : scan->target_port_be) == scan->port_be;
}

/* Replaces the pick by this member, with the probability of its weight among those so far. */
lb_cold int lb_dial_offer(struct lb_env *env, struct lb_dial_members *scan, struct lb_pick *pick, uint32_t position)
{
	const struct lb_director *director = env && scan && pick ? lb_env_director(env) : (const struct lb_director *)0;
	uint32_t id, before, weight;

	if (!director || !scan || !pick)
		return 0;
	id = lb_env_cell(env, lb_run_first(scan->members) + position);
	before = pick->server;
	pick->heaviest = 0;
	if (!lb_pool_visit(env, pick, id))
		return 0;
	weight = scan->weighs ? pick->heaviest : 1;
	scan->total += weight;
	if (lb_ring_slot(lb_flow_hash_words(director->secret, scan->hash, id), scan->total) >= weight)
		pick->server = before;
	return 0;
}

/* A scheduler that compares loads would give every socket the same server. */
lb_inline bool lb_dial_draws(const struct lb_pool *pool)
{
	return !pool->affinity_ticks && pool->scheduler != LB_POOL_HASH && pool->scheduler != LB_POOL_FO &&
	       pool->scheduler != LB_POOL_TURN;
}

/* Schedules as for a client at the node's address, with the socket in place of its ports. 0: no server is usable. */
lb_cold uint32_t lb_dial_schedule(struct lb_env *env, const struct lb_dial *dial, uint32_t pool, uint32_t node_be)
{
	struct lb_conn flow = {.addrs = node_be, .word = LB_CONN_LIVE};
	struct lb_pick pick = {.pool = (uint16_t)pool};
	struct lb_lookup binding = {0};

	if (!env || !dial)
		return 0;
	pick.ipv4_only = lb_dial_is_ipv4_only(dial);
	flow.ports = (uint32_t)dial->socket;
	return lb_open_pick(env, &flow, &binding, &pick, (uint32_t)(lb_env_now_ns(env) >> LB_TICK_SHIFT), false);
}

enum { LB_DIAL_SCAN_LISTENER = LB_SERVERS_MAX, LB_DIAL_SCAN_SCHEDULE };

/* Returns one of these, or the id of a drawn server, or 0 if none is usable. */
lb_cold uint32_t lb_dial_scan(struct lb_env *env, const struct lb_dial *dial, uint32_t pool_id, uint32_t target_port_be)
{
	const struct lb_pool *pool = env && dial ? lb_env_pool(env, pool_id) : (const struct lb_pool *)0;
	struct lb_pick pick = {.pool = (uint16_t)pool_id};
	struct lb_dial_members scan;

	if (!dial || !pool)
		return 0;
	pick.ipv4_only = lb_dial_is_ipv4_only(dial);
	scan = (struct lb_dial_members){.members = lb_read_once(&pool->members),
					.hash = dial->socket,
					.addr_be = (uint8_t)dial->addr_be == 127 ? 0 : dial->addr_be,
					.port_be = dial->port_be,
					.target_port_be = (uint16_t)target_port_be,
					.weighs = pool->scheduler != LB_POOL_LC && (pool->scheduler != LB_POOL_TURN || pool->step)};
	/* In any state, so that another server never answers this one's health check. */
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_POOL_SERVERS_MAX && i < lb_run_count(scan.members); i++)
		if (lb_dial_is_listener(env, &scan, i))
			return LB_DIAL_SCAN_LISTENER;
	if (dial->udp || !lb_dial_draws(pool))
		return LB_DIAL_SCAN_SCHEDULE;
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_POOL_SERVERS_MAX && i < lb_run_count(scan.members); i++)
		lb_dial_offer(env, &scan, &pick, i);
	return pick.server;
}

/* Does a UDP client ask a server on the node itself, at that server's own port? */
lb_inline bool lb_dial_means_local_server(struct lb_env *env, const struct lb_dial *dial, struct lb_port port)
{
	const struct lb_settings *settings =
	    port.flags & LB_PORT_SERVERS ? lb_env_settings(env, port.ring) : (const struct lb_settings *)0;

	return settings && lb_dial_scan(env, dial, settings->pool, port.target_port_be) == LB_DIAL_SCAN_LISTENER;
}

lb_inline enum lb_dialled lb_dial_server(struct lb_env *env, const struct lb_dial *dial, struct lb_port port, struct lb_peer *peer)
{
	const struct lb_settings *settings = lb_env_settings(env, port.ring);
	const uint32_t pool = settings ? settings->pool : 0;
	uint32_t id = lb_dial_scan(env, dial, pool, port.target_port_be);
	const struct lb_config *config = lb_env_config(env);
	struct lb_task_counters *counters;
	const struct lb_server *server;

	if (id == LB_DIAL_SCAN_LISTENER || !config)
		return LB_DIAL_LEAVE;
	if (id == LB_DIAL_SCAN_SCHEDULE)
		id = lb_dial_schedule(env, dial, pool, config->vtep_be);
	server = id ? lb_env_server(env, id) : (const struct lb_server *)0;
	if (!server || (lb_server_is_ipv6(server) && lb_dial_is_ipv4_only(dial)))
		return LB_DIAL_REFUSE;
	peer->server6 = lb_server_is_ipv6(server) ? (uint16_t)id : 0;
	peer->addr_be = peer->server6 ? (uint32_t)(server->addr6.half[1] >> 32) : server->addr_be;
	peer->port_be = server->port_be ? server->port_be : port.target_port_be;
	if (server->forward == LB_FORWARD_LOCAL && dial->home && peer->port_be == dial->port_be)
		peer->local = (uint16_t)id;
	counters = lb_env_server_counters(env, id);
	if (counters)
		counters->flows++;
	return LB_DIAL_CONNECT;
}

/* The LB_POOL_* of the port's servers, or 0. */
lb_inline uint32_t lb_port_options(struct lb_env *env, struct lb_port port)
{
	return port.flags & LB_PORT_SERVERS ? lb_ring_options(env, port.ring) : 0;
}

/* Would the holder of the address serve this socket like any client? */
lb_inline bool lb_dial_reaches_holder(struct lb_env *env, const struct lb_dial *dial, struct lb_port port, uint32_t options)
{
	const struct lb_config *config = lb_env_config(env);

	if (!config || !(options & LB_POOL_BY_ARP) || (options & LB_POOL_NO_HAIRPIN))
		return false;
	if (!port.access || dial->frontend6) /* no rule applies to a node's IPv6 addresses */
		return true;
	return !lb_access_refuses(env, port.access, config->tunnel_be, dial->addr_be);
}

enum lb_dial_way { LB_DIAL_DIRECTLY, LB_DIAL_BY_HAIRPIN, LB_DIAL_BY_HOLDER };

/*
 * The way of a TCP socket to a server. The first row that fits decides.
 *
 *   the service has              the socket goes
 *   no LB_POOL_NEEDS_FLOWS       directly
 *   resets, and a holder         by the holder, because this node may take another server for the primary
 *   an IPv6 frontend, a holder   by the holder, because the hairpin has only IPv4
 *   the PROXY protocol           by the hairpin
 *   tasks too, or no IPv4        directly, because the hairpin has no way back from those
 *   any                          by the hairpin
 */
lb_cold int lb_dial_way_of(struct lb_env *env, const struct lb_dial *dial, uint64_t port_word)
{
	const union lb_port_word u = {.word = port_word};
	const uint32_t options = env && dial ? lb_port_options(env, u.port) : 0;

	if (!dial || !(options & LB_POOL_NEEDS_FLOWS))
		return LB_DIAL_DIRECTLY;
	if (((options & LB_POOL_RESETS) || dial->frontend6) && lb_dial_reaches_holder(env, dial, u.port, options))
		return LB_DIAL_BY_HOLDER;
	if (options & LB_POOL_PROXY)
		return LB_DIAL_BY_HAIRPIN;
	if (lb_ring_has_tasks(env, u.port.ring))
		return LB_DIAL_DIRECTLY;
	if (dial->frontend6 && lb_port_read(env, lb_port_index(dial->port_be, false), lb_dial_address(dial)).ring != u.port.ring)
		return LB_DIAL_DIRECTLY;
	return LB_DIAL_BY_HAIRPIN;
}

/* lb_dial for both kinds of backend. directs: the node has the director's tables. */
lb_inline enum lb_dialled lb_dial_any(struct lb_env *env, const struct lb_dial *dial, bool directs, struct lb_peer *peer)
{
	bool by_address;
	const struct lb_port port = lb_dial_port(env, dial, &by_address);

	if (!port.ring)
		return LB_DIAL_LEAVE;
	if (dial->udp)
		return directs && lb_dial_means_local_server(env, dial, port) ? LB_DIAL_LEAVE : lb_dial_udp(env, dial, peer);
	if (!directs || !(port.flags & LB_PORT_SERVERS) || lb_draws_task(env, port.ring, dial->socket))
		return lb_dial_task(env, dial, port, by_address, peer);
	switch (lb_dial_way_of(env, dial, (union lb_port_word){.port = port}.word)) {
	case LB_DIAL_BY_HOLDER:
		return LB_DIAL_LEAVE;
	case LB_DIAL_BY_HAIRPIN:
		return lb_dial_udp(env, dial, peer);
	default:
		return lb_dial_server(env, dial, port, peer);
	}
}
#endif
