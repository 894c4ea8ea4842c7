/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_LISTENER_H
#define FL_LBTABLES_DIRECTOR_LB_LISTENER_H
/*
 * Where a local server gets a new client. Like any dr server, its program may listen on the service's address alone.
 *
 *   a socket listens on the server's address   on the service's   the client goes to
 *   yes                                        any                the server's address
 *   no                                         yes                the service's address, if the service keeps the port
 *   no                                         no                 the server's address, where netfilter may translate it
 *
 * A socket for all addresses listens on both. A flow to the service's address is LB_CONN_LOCAL and LB_CONN_ONE_WAY.
 */
#include "lbtables/director/lb_conn.h"

/* Does a socket of the node take new clients there? addr6 is NULL in IPv4. Only the kernel's targets can tell. */
#ifndef LB_ENV_LISTENS
#define LB_ENV_LISTENS(hook, addr6, addr_be, port_be, udp) \
	((void)(hook), (void)(addr6), (void)(addr_be), (void)(port_be), (void)(udp), false)
#endif

/* The table's second row. frontend6 is NULL in IPv4. */
lb_inline bool lb_listens_on_frontend(LB_ENV_HOOK *hook, const struct lb_server *server, const struct lb_addr6 *frontend6,
				      uint32_t frontend_be, uint16_t port_be, bool udp)
{
	const struct lb_addr6 *server6 = lb_server_is_ipv6(server) ? &server->addr6 : (const struct lb_addr6 *)0;

	if (LB_ENV_LISTENS(hook, server6, server->addr_be, port_be, udp))
		return false;
	return LB_ENV_LISTENS(hook, frontend6, frontend_be, port_be, udp);
}

/* For a new flow that lb_open_translate has led to a local server. 1: it keeps the service's address instead. */
lb_cold int lb_listener_keeps_frontend(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_conn *flow)
{
	const struct lb_server *server = env && flow ? lb_env_server(env, lb_conn_server(flow->word)) : (const struct lb_server *)0;
	const struct lb_addr6 *frontend6 = (const struct lb_addr6 *)0;
	uint32_t frontend_be;

	if (!server || flow->to_ports != flow->ports || (lb_conn_options(env, flow->word) & LB_POOL_PROXY))
		return 0;
	frontend_be = (uint32_t)(flow->addrs >> 32);
	if (flow->word & LB_CONN_CLIENT6) {
		const struct lb_address6 *entry = lb_env_address6(env, lb_handle_id(frontend_be));

		if (!entry)
			return 0;
		frontend6 = &entry->addr;
	}
	if (!lb_listens_on_frontend(hook, server, frontend6, frontend_be, (uint16_t)(flow->ports >> 16), flow->word & LB_CONN_UDP))
		return 0;
	flow->to_addrs = flow->addrs;
	flow->word |= LB_CONN_ONE_WAY;
	return 1;
}
#endif
