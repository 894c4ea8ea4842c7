/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SOCKET_PORTS_H
#define FL_BPF_SOCKET_PORTS_H
/*
 * For the socket hooks: a program of the node must not send to a server from a port that a flow uses towards it
 * (lb_node_port.h). The answer would go to the flow's client if the program has closed its socket by then.
 */
#include "bpf/director_env.h"
#include "lbtables/director/lb_conn.h"

enum { FL_EADDRINUSE = 98 };

/* addrs and ports: those of a reply. */
lb_global int fl_flow_awaits(uint64_t addrs, uint32_t ports, uint32_t is_udp)
{
	struct lb_lookup reply = {.conn = {.addrs = addrs, .ports = ports, .word = LB_CONN_LIVE | LB_CONN_REPLY}};
	struct lb_env env = {0};
	int32_t idle;

	if (is_udp)
		reply.conn.word |= LB_CONN_UDP;
	if (!lb_conn_find(&env, &reply))
		return false;
	idle = lb_conn_idle(reply.conn.word, (uint32_t)(bpf_ktime_get_coarse_ns() >> LB_TICK_SHIFT));
	return (is_udp || lb_conn_is_open(reply.conn.word)) && idle < lb_conn_timeout(&env, 0, reply.conn.word);
}

/* The addresses are as an entry has them. source_be 0: the kernel has yet to choose it, by the route. */
lb_global int fl_flow_has_port(struct bpf_sock_addr *ctx, uint32_t server_be, uint32_t source_be)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_director_state *state = FL_LOOKUP(fl_director_state, 0);
	const bool is_udp = ctx->protocol == LB_PROTO_UDP;
	struct lb_conn reply = {.addrs = server_be};
	const struct bpf_sock *sk = ctx->sk;

	if (!director || !state || !sk->src_port)
		return false;
	reply.ports = (uint32_t)lb_swap16((uint16_t)sk->src_port) << 16 | (uint16_t)ctx->user_port;
	if (!lb_may_be_from_server(director, state, &reply) || bpf_get_netns_cookie(ctx) != fl_home)
		return false;
	if (source_be)
		return fl_flow_awaits((uint64_t)source_be << 32 | server_be, reply.ports, is_udp);
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_ROUTE_SOURCES && state->node_ports.sources_be[i]; i++)
		if (fl_flow_awaits((uint64_t)state->node_ports.sources_be[i] << 32 | server_be, reply.ports, is_udp))
			return true;
	return false;
}

/* The name of an IPv6 address. A mapped one is IPv4's, and :: is 0. */
lb_global uint32_t fl_name_of(uint32_t word0, uint32_t word1, uint32_t word2, uint32_t word3)
{
	const struct lb_addr6 address = {{(uint64_t)word1 << 32 | word0, (uint64_t)word3 << 32 | word2}};
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);

	return director && address.half[0] ? lb_conn_name(director, address) : word3;
}
#define FL_NAME_OF(words) fl_name_of((words)[0], (words)[1], (words)[2], (words)[3])

/* For connect6, which has no stack to spare. */
lb_global int fl_flow_has_port6(struct bpf_sock_addr *ctx)
{
	const struct bpf_sock *sk = ctx->sk;

	return sk->src_port && fl_flow_has_port(ctx, FL_NAME_OF(ctx->user_ip6), FL_NAME_OF(sk->src_ip6));
}

/* What a hook returns for such a socket. */
static __always_inline int fl_refuse_port(void)
{
	bpf_set_retval(-FL_EADDRINUSE);
	return 0;
}
#endif
