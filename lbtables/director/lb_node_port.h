/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_NODE_PORT_H
#define FL_LBTABLES_DIRECTOR_LB_NODE_PORT_H
/*
 * A program of the node may bind any port, also one of fullnat's. A server's packets to it then look like a flow's replies. The
 * socket wins, because a flow can take another port. Only these packets pay for asking the kernel:
 *
 *   packet                                        if a socket would get the replies
 *   a UDP flow's first                            the flow takes another port
 *   a UDP reply, or an ICMP error in its place    the flow ends; the packet may be either's, and is dropped
 *   a TCP reply to a SYN, without SYN or RST      the flow ends, and the kernel gets the packet; the client repeats its SYN
 *   a SYN-ACK for a closed connection             the same
 *
 * The socket hooks keep most sockets from a port that is in use (bpf/socket_ports.h).
 */
#include "lbtables/director/lb_conn.h"

/* Would a socket of the node get this entry's replies, other than a TCP listener? Only the kernel's targets can tell. */
#ifdef LB_ENV_HAS_SOCKET
enum { LB_SEES_SOCKETS = true };
#else
enum { LB_SEES_SOCKETS = false };
#define LB_ENV_HAS_SOCKET(hook, addrs, ports, word) ((void)(hook), (void)(addrs), (void)(ports), (void)(word), false)
#endif

lb_inline bool lb_node_port_is_reopened(uint64_t word, uint32_t tcp_flags)
{
	return (tcp_flags & LB_TCP_SYN) && (word & LB_CONN_REPLY) && (word & LB_CONN_CLOSING);
}

/* Is the reply one of the table's? */
lb_inline bool lb_node_port_is_in_doubt(uint64_t word, uint32_t tcp_flags)
{
	if (word & LB_CONN_UDP)
		return true;
	if (!(word & LB_CONN_ANSWERED) && !(tcp_flags & (LB_TCP_SYN | LB_TCP_RST)))
		return true;
	return lb_node_port_is_reopened(word, tcp_flags);
}

/* No socket has an announced source, or a client's address. */
lb_inline bool lb_node_port_may_be_bound(struct lb_env *env, const struct lb_conn *reply)
{
	if (!LB_SEES_SOCKETS || (reply->word & LB_CONN_LOCAL) || !lb_conn_is_masqueraded(reply))
		return false;
	return lb_is_machines_address(lb_env_state(env), (uint32_t)(reply->addrs >> 32));
}

/* reply: the entry that was last read. */
lb_inline bool lb_node_port_is_bound(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_conn *reply)
{
	return lb_node_port_may_be_bound(env, reply) && LB_ENV_HAS_SOCKET(hook, reply->addrs, reply->ports, (uint32_t)reply->word);
}

/* For a reply that a fast path has found. True: it takes lb_direct. */
lb_inline bool lb_node_port_stops_datagram(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_conn *reply)
{
	return __builtin_expect(reply->word & LB_CONN_UDP, 0) && lb_node_port_is_bound(env, hook, reply);
}

/* A SYN that finds its port's lease taken goes on to the neighbours, and programs often have those too. */
lb_inline uint16_t lb_node_port_run(uint32_t port_be)
{
	return lb_swap16((uint16_t)port_be) / LB_LEASE_WAYS;
}

/* A client's next packet would draw the same port again, and neither a SYN nor DPDK asks the kernel. */
lb_inline bool lb_node_port_is_avoided(const struct lb_director_state *state, const struct lb_directed *d)
{
	const uint16_t run = lb_node_port_run(d->flow.conn.to_ports);

	if (__builtin_expect(lb_read_once16(&state->node_ports.avoided[run % LB_AVOIDED_RUNS]) != run, 1))
		return false;
	return d->masquerades && lb_is_machines_address(state, (uint32_t)d->flow.conn.to_addrs);
}

/* A flow there would take the answer to the daemon's probe of its server. */
lb_inline bool lb_node_port_is_for_probes(const struct lb_directed *d)
{
	if (__builtin_expect(lb_swap16((uint16_t)d->flow.conn.to_ports) < LB_PROBE_PORT_FIRST, 1))
		return false;
	return d->masquerades && d->opening;
}

/*
 * For a new UDP flow, whose reply's entry is in d->other. 1: a socket has the port, and the entry is removed. The entry comes
 * first, so that a socket that is bound meanwhile finds it.
 */
lb_cold int lb_node_port_gives_back(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_directed *d)
{
	struct lb_directed6 *d6;

	if (!LB_SEES_SOCKETS || !env || !d)
		return 0;
	d6 = LB_ENV_DIRECTED6(env);
	if (d6)
		d6->found = d6->flow;
	if (!lb_node_port_is_bound(env, hook, &d->other.conn))
		return 0;
	lb_conn_remove(env, d->other.index, d->other.conn.word);
	return 1;
}

/* For a reply in doubt. 1: a socket has the port, and d->flow has ended. */
lb_cold int lb_node_port_cedes(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	struct lb_director_state *state = env && d ? lb_env_state(env) : (struct lb_director_state *)0;
	uint16_t run;

	if (!state || !lb_node_port_is_bound(env, hook, &d->flow.conn))
		return 0;
	run = lb_node_port_run(d->flow.conn.ports >> 16);
	LB_SET(state->node_ports.avoided[run % LB_AVOIDED_RUNS], run);
	lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
	if (lb_conn_find(env, &d->other) && lb_conn_is_mate(env, &d->flow.conn, &d->other.conn))
		lb_conn_remove(env, d->other.index, d->other.conn.word);
	lb_conn_remove(env, d->flow.index, d->flow.conn.word);
	return 1;
}
#endif
