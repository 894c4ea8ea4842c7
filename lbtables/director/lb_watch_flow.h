/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_WATCH_FLOW_H
#define FL_LBTABLES_DIRECTOR_LB_WATCH_FLOW_H
/* Whose packet it is, for the filters of `fairlead watch`. */
#include "lbtables/director/lb_conn.h"
#include "lbtables/packet/lb_watch.h"

/* flow: the packet's entry of either direction, or only its key. ring: of the published port, for a client's packet. */
lb_inline void lb_watch_describe(struct lb_env *env, const struct lb_conn *flow, uint32_t ring, struct lb_watched *packet)
{
	const uint32_t id = lb_conn_server(flow->word);
	const struct lb_server *server = id ? lb_env_server(env, id) : (const struct lb_server *)0;
	const bool is_reply = flow->word & LB_CONN_REPLY;
	const struct lb_directed6 *d6;

	*packet = (struct lb_watched){.is_directed = true};
	if (server) {
		packet->pool = server->pool;
		packet->server = lb_server_is_ipv6(server) ? server->addr6 : lb_watch_mapped(server->addr_be);
		packet->server_port_be = (uint16_t)(is_reply ? flow->ports : flow->to_ports >> 16);
	} else if (is_reply) { /* nothing tells its client */
		packet->server = lb_watch_mapped((uint32_t)flow->addrs);
		packet->server_port_be = (uint16_t)flow->ports;
		return;
	} else {
		const struct lb_settings *settings = lb_env_settings(env, ring);

		packet->pool = settings ? LB_PEEK(settings->pool) : 0;
	}
	d6 = lb_conn_client6(env);
	packet->ends[0] = d6 ? d6->flow.client : lb_watch_mapped((uint32_t)(is_reply ? flow->to_addrs >> 32 : flow->addrs));
	packet->ends[1] = packet->ends[0];
}
#endif
