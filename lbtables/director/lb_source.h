/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_SOURCE_H
#define FL_LBTABLES_DIRECTOR_LB_SOURCE_H
/* The address that a new flow's server sees. */
#include "lbtables/director/lb_conn.h"
#include "lbtables/frontend/lb_client6.h"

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

/* Writes this probe's source into the translation of a flow that is masqueraded. True: the node's own sockets use it too. */
lb_inline bool lb_source_choose(struct lb_env *env, const struct lb_director *director, const struct lb_server *server,
				const struct lb_pool *pool, struct lb_directed *d, uint32_t probe)
{
	const struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	bool is_routes = false;
	uint32_t source_be;

	if (server->forward == LB_FORWARD_LOCAL) {
		source_be = lb_port_frontend_source(env, d);
	} else if (d6 && (d->flow.conn.word & LB_CONN_SERVER6)) {
		is_routes = lb_port_source6(env, d, server->pool, probe);
		source_be = lb_conn_name(director, d6->flow.source);
	} else {
		const uint32_t sources = lb_port_skips_sources(env, d) ? 0 : LB_ONCE(pool->source_count);
		const uint32_t routes_be = LB_ONCE(server->source_be);

		source_be = sources ? LB_ONCE(pool->sources_be[(d->flow.hash + probe) % sources % LB_POOL_SOURCES_MAX]) : routes_be;
		is_routes = source_be == routes_be;
	}
	d->flow.conn.to_addrs = d->flow.conn.to_addrs >> 32 << 32 | source_be;
	return is_routes;
}
#endif
