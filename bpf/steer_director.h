/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_STEER_DIRECTOR_H
#define FL_BPF_STEER_DIRECTOR_H
/*
 * Which of the director's frames go to fairlead-dpdk. A socket cannot hand a frame back, so this must never steer one
 * that only the kernel can carry. It changes no table.
 */
#include "bpf/director.h"
#include "bpf/xdp_frame.h"

enum fl_steer { FL_STEER_SKIP /* not the director's */, FL_STEER_KERNEL, FL_STEER_FORWARDER };

/* A client's packet on a node where the forwarder cannot reach every server: its flow decides. */
static __always_inline bool fl_steer_flow(struct lb_env *env, const struct lb_config *config, struct lb_lookup *flow,
					  uint32_t total)
{
	const struct lb_server *server = lb_conn_find(env, flow) ? lb_env_server(env, lb_conn_server(flow->conn.word)) : (void *)0;

	return server && server->state <= LB_SERVER_DRAIN && server->forward != LB_FORWARD_LOCAL && !lb_server_is_ipv6(server) &&
	       !lb_server_needs_tc(server) && server->ifindex == config->uplink_ifindex && total <= server->mtu &&
	       (!server->path_mtu || total <= server->path_mtu);
}

/* enum fl_steer, for an unfragmented TCP or UDP packet. */
lb_global int fl_steer_director(struct xdp_md *ctx)
{
	const struct lb_frame frame = fl_frame(ctx, (uint8_t *)(long)ctx->data, (uint8_t *)(long)ctx->data_end);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};
	struct lb_port port;
	struct lb_ip p;
	bool addressed;

	if (!config || !director || frame.data + LB_AT_L4 > frame.end ||
	    lb_parse_ip(&p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) != LB_PARSED_OK ||
	    lb_parse_l4(&p, frame.end) != LB_PARSED_OK)
		return FL_STEER_SKIP;
	addressed = lb_load_mac(frame.data) == director->mac;
	/* Only the flow tells a reply from an answer to the node's own socket, such as a health check's. */
	lb_direct_key(&s->d, &p, p.addrs, LB_CONN_REPLY);
	if (addressed && lb_server_filter_has(director, lb_server_filter_bit(&s->d.flow.conn)) && lb_conn_find(&env, &s->d.flow)) {
		if (lb_is_holders_flow(&env, director, s->d.flow.conn.word, 0))
			return FL_STEER_KERNEL;
		if (fl_direct_is_for_node(config, s) || (s->d.flow.conn.word & LB_CONN_IPV6) ||
		    (director->routing & LB_ROUTING_RULES))
			return FL_STEER_KERNEL;
		if (lb_node_port_is_in_doubt(s->d.flow.conn.word, p.tcp_flags) && lb_node_port_is_bound(&env, ctx, &s->d.flow.conn))
			return FL_STEER_KERNEL;
		if ((config->flags & LB_CONFIG_ROUTES) && (fl_direct_fib(ctx, config, s, p.total) != BPF_FIB_LKUP_RET_SUCCESS ||
							   s->fib.ifindex != config->uplink_ifindex))
			return FL_STEER_KERNEL;
		return p.total <= config->uplink_mtu ? FL_STEER_FORWARDER : FL_STEER_KERNEL;
	}
	if (!lb_is_own(&env, config, p.daddr_be))
		return FL_STEER_SKIP;
	port = lb_port_read(&env, lb_port_index(p.dport_be, p.proto == LB_PROTO_UDP), p.daddr_be);
	if (!port.ring || !(port.flags & LB_PORT_SERVERS))
		return FL_STEER_SKIP;
	if (!addressed || lb_access_keeps_out(&env, &port, p.saddr_be, p.daddr_be))
		return FL_STEER_KERNEL;
	if (lb_defers(director, LB_DEFERS_TO_HOLDER, 0) && (lb_ring_options(&env, port.ring) & LB_POOL_BY_ARP))
		return FL_STEER_KERNEL;
	if (p.total <= lb_read_once32(&director->steer_mtu) && !lb_ring_has_tasks(&env, port.ring))
		return FL_STEER_FORWARDER;
	lb_direct_key(&s->d, &p, p.addrs, 0);
	return !lb_is_opening(&p) && fl_steer_flow(&env, config, &s->d.flow, p.total) ? FL_STEER_FORWARDER : FL_STEER_KERNEL;
}
#endif
