/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_ASK_H
#define FL_LBTABLES_MESH_LB_ASK_H
/*
 * Does a task of this node have a packet's connection? An open flow says yes. Without one the task's
 * kernel decides, because a forged reset closes a flow, and a closed or half-open flow may be replaced.
 */
#include "lbtables/mesh/lb_cookie.h"

/* How far a segment's numbers may lie from the socket's. A retransmission always lies closer. */
enum { LB_SEQUENCE_SLACK = 1 << 22 };

lb_inline bool lb_is_walking(const struct lb_arrival *a)
{
	const uint32_t step = a->search.step & ~(uint32_t)LB_STEP_ASIDE;

	return step == LB_STEP_WALK_UP || step == LB_STEP_WALK_DOWN;
}

lb_inline struct lb_socket_query lb_flow_query(const struct lb_task *task, uint64_t key, uint16_t target_port_be)
{
	return (struct lb_socket_query){.client_be = lb_flow_client(key),
					.task_be = task->addr_be,
					.client_port_be = lb_flow_client_port(key),
					.port_be = target_port_be};
}

/* The socket that a flow stands for: enum lb_socket_state. For an IPv6 client, lb_packet6.translated tells its family. */
lb_inline int lb_flow_socket(struct lb_env *env, LB_ENV_HOOK *hook, uint64_t key, uint16_t target_port_be,
			     struct lb_socket_query *query)
{
	const struct lb_task *task = lb_env_task(env, lb_flow_task(key));
	struct lb_packet6 *p6 = lb_packet6(env);
	int state = LB_SOCKET_UNKNOWN, state4;

	if (!task || !task->netns)
		return LB_SOCKET_UNKNOWN;
	*query = lb_flow_query(task, key, target_port_be);
	if (p6 && lb_ask_by_ipv6(env, p6, lb_flow_task(key))) {
		state = lb_env_socket(env, hook, task, query);
		if (state >= LB_SOCKET_HANDSHAKE)
			return state;
		p6->translated = true;
	}
	state4 = lb_env_socket(env, hook, task, query);
	return state4 > state ? state4 : state;
}

lb_cold int lb_socket_state(struct lb_env *env, LB_ENV_HOOK *hook, uint64_t key, uint16_t target_port_be)
{
	struct lb_socket_query query;

	return env ? lb_flow_socket(env, hook, key, target_port_be, &query) : LB_SOCKET_UNKNOWN;
}

lb_inline bool lb_sequence_is_near(uint32_t number, uint32_t expected)
{
	return number - expected + LB_SEQUENCE_SLACK < 2 * LB_SEQUENCE_SLACK;
}

/* Differs between sockets, also of one task, and between retransmissions. */
lb_inline bool lb_coin_for_socket(struct lb_env *env, const struct lb_arrival *a)
{
	const struct lb_config *config = lb_env_config(env);

	return config && (lb_table_hash(config->table_key, a->key ^ a->coin) & 1);
}

/*
 * Is the socket at a->key, which has no open flow, the packet's? enum lb_found. The socket does not know the
 * frontend address, so it may be that of another connection from the same port: the sequence numbers
 * tell. If they do not fit, the task is passed over, but a walk proves nothing any more.
 *
 * A request socket shows no numbers. closed: a closed flow has a->key, probably because
 * the task has refused an ACK: a repeated SYN can leave a request socket on a second task for a minute.
 * Such a socket gets half of the packets, so that the others find the connection and leave a redirect.
 */
lb_cold int lb_ask_socket(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a, uint32_t closed)
{
	struct lb_socket_query query = {0};
	int state;

	if (!env || !a)
		return LB_FOUND_NOT;
	state = lb_flow_socket(env, hook, a->key, a->port.target_port_be, &query);
	if (state < LB_SOCKET_HANDSHAKE)
		return LB_FOUND_NOT;
	if (state == LB_SOCKET_HANDSHAKE) {
		if (!closed || lb_coin_for_socket(env, a))
			return LB_FOUND_SOCKET;
	} else if (!LB_ENV_SEQUENCES) {
		return LB_FOUND_ASK_TC;
	} else if (lb_sequence_is_near(a->seq, query.rcv_nxt) &&
		   (!(a->tcp_flags & LB_TCP_ACK) || lb_sequence_is_near(a->ack_seq, query.snd_una))) {
		return LB_FOUND_SOCKET;
	}
	if (lb_is_walking(a))
		a->search.word = 0;
	return LB_FOUND_NOT;
}

/*
 * The packet's flow at this task is closed: enum lb_found. For a moment the task still gets late packets
 * that are addressed to it. A search does not stop there, because the client may have used the port
 * again, towards another task.
 */
lb_inline int lb_ask_closed(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_arrival *a)
{
	const bool recent = lb_flow_is_closed(a->value) && lb_flow_age(a->value, lb_env_ticks(env)) <= LB_RECENT_TICKS;
	int state;

	if (recent && (a->search.step == LB_STEP_FIRST || a->search.step == LB_STEP_REDIRECT))
		return LB_FOUND_ENDED;
	state = lb_socket_state(env, hook, a->key, a->port.target_port_be);
	if (state == LB_SOCKET_CLOSING || (recent && state == LB_SOCKET_UNKNOWN && !lb_is_walking(a)))
		return LB_FOUND_ENDED;
	return state > LB_SOCKET_HANDSHAKE ? LB_FOUND_SOCKET : LB_FOUND_NOT;
}

/* UDP has no FIN: a flow to a task that drains ends when the task closes its socket. The nodes hear of the task's exit
 * only later. */
lb_cold int lb_udp_has_ended(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_arrival *a)
{
	const struct lb_task *task = env && a ? lb_env_task(env, a->task) : (const struct lb_task *)0;
	struct lb_socket_query query;
	struct lb_packet6 *p6;

	if (!task || !task->drains || !task->netns)
		return 0;
	query = lb_flow_query(task, a->key, a->port.target_port_be);
	p6 = lb_packet6(env);
	if (p6 && lb_ask_by_ipv6(env, p6, a->task)) {
		if (!lb_env_udp_is_closed(env, hook, task, &query))
			return 0;
		p6->translated = true;
	}
	return lb_env_udp_is_closed(env, hook, task, &query);
}

/* Asks a->task by its flows alone, and by the socket of a closed flow. Sets and returns a->found. */
lb_cold int lb_ask_flows(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	int seen, found = LB_FOUND_NOT;

	if (!env || !a)
		return found;
	seen = a->port.ring && lb_task_runs(env, a->task) ? lb_flow_find(env, a) : LB_SEEK_NOTHING;
	if (seen == LB_SEEK_OPEN)
		found = a->proto == LB_PROTO_UDP && lb_udp_has_ended(env, hook, a) ? LB_FOUND_NOT : LB_FOUND_FLOW;
	else if (seen == LB_SEEK_CLOSED)
		found = lb_ask_closed(env, hook, a);
	a->found = (uint32_t)found;
	return found;
}

/* Asks a->task for a socket that has lost its flow, or that a SYN cookie is about to make. Sets and returns a->found. */
lb_cold int lb_ask_sockets(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	int found = LB_FOUND_NOT;
	uint64_t marks;

	if (!env || !a || a->proto != LB_PROTO_TCP || a->icmp || !a->port.ring || !lb_task_runs(env, a->task))
		return found;
	marks = lb_marks(env, a->task) | 1;
	for (uint32_t index = 0; index <= lb_alias_max(env) && marks >> index && !found; index++) {
		const int seen = lb_alias_choose(env, a, index) ? lb_flow_seek(env, a) : LB_SEEK_TAKEN;

		if (seen != LB_SEEK_TAKEN)
			found = lb_ask_socket(env, hook, a, seen != LB_SEEK_NOTHING);
	}
	a->found = (uint32_t)found;
	return found ? found : lb_cookie_check(env, hook, a);
}

lb_inline bool lb_ask_task(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	return lb_ask_flows(env, hook, a) || lb_ask_sockets(env, hook, a);
}
#endif
