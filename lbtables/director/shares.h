/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_SHARES_H
#define FL_LBTABLES_DIRECTOR_SHARES_H
/* Whose source port a masqueraded flow has, for the daemon. flow: the client's entry. */
#include "lbtables/director/entries.h"
/* after struct lb_env */
#include "lbtables/director/lb_port_share.h"

static inline bool shares_own_has(struct lb_env *env, const struct entry *flow)
{
	const struct lb_director_tables *t = env->tables;
	const uint32_t id = lb_conn_server(flow->conn.word), options = lb_conn_options(env, flow->conn.word);
	struct lb_port_range range = {LB_SOURCE_PORT_FIRST, LB_SHARE_PORTS};
	bool is_routes_source = (uint32_t)flow->conn.to_addrs == LB_ONCE(t->servers[id].source_be);

	if (flow->conn.word & LB_CONN_SERVER6)
		is_routes_source = lb_addr6_equal(flow->whole.source, lb_addr6_read(&t->ipv6.servers[id].source));
	if (is_routes_source)
		range = (struct lb_port_range){LB_ONCE(t->director->shared_first), LB_ONCE(t->director->shared_count)};
	return lb_range_has(lb_share_range(options, lb_share_own(options), range), lb_swap16((uint16_t)flow->conn.to_ports));
}

/* Behind ECMP: is its source one from which this node opens flows? */
static inline bool shares_is_own_source(const struct lb_director_tables *t, const struct entry *flow)
{
	const uint32_t pool = t->servers[lb_conn_server(flow->conn.word)].pool;

	if (flow->conn.word & LB_CONN_SERVER6) {
		for (uint32_t i = 0; i < t->ipv6.pools[pool].source_count; i++)
			if (lb_addr6_equal(t->ipv6.pools[pool].sources[i], flow->whole.source))
				return true;
		return false;
	}
	for (uint32_t i = 0; i < t->pools[pool].source_count; i++)
		if (t->pools[pool].sources_be[i] == (uint32_t)flow->conn.to_addrs)
			return true;
	return false;
}

/*
 * Must the node remember this UDP port while a peer may be using it? It could give it out, or must mark it for a lender that
 * reboots. While peers lend, the node is in no doubt and needs their ports.
 */
static inline bool shares_must_guard(struct lb_env *env, const struct entry *flow)
{
	const struct lb_server *server = &env->tables->servers[lb_conn_server(flow->conn.word)];
	const struct lb_loans *loans = &env->tables->state->loans.families[(flow->conn.word & LB_CONN_SERVER6) != 0];
	const bool has_lenders = __builtin_popcount((uint16_t)LB_ONCE(loans->offerers)) > 1;

	if (lb_share_count(lb_conn_options(env, flow->conn.word)) == 1)
		return shares_is_own_source(env->tables, flow);
	if (shares_own_has(env, flow))
		return true;
	return !has_lenders && (LB_ONCE(loans->memory.targets) >> lb_loan_target(server, &flow->conn) & 1);
}
#endif
