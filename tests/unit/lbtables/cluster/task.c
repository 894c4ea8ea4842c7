// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/task.h"

#include "tests/unit/lbtables/cluster/cluster.h"
#include "tests/unit/lbtables/twins.h"

/* In ticks. All but the first apply only to sockets that have no client. */
enum { TIME_WAIT_TICKS = 60, HANDSHAKE_TICKS = 63, RETRANSMIT_TICKS = 15, KEEPALIVE_TICKS = 200 };

uint32_t task_address(const struct task *t)
{
	return IP4(10, 128, 0, 0) + t->serial;
}

struct task *task_find(struct cluster *c, uint32_t serial)
{
	struct task *t = &c->tasks[serial % TASKS_MAX];

	return serial && t->serial == serial ? t : NULL;
}

struct socket *task_find_socket(struct task *t, struct tuple from_task)
{
	for (uint32_t i = 0; i < t->socket_count; i++)
		if (tuple_equal(t->sockets[i].tuple, from_task) && t->sockets[i].tcp.state != TCP_CLOSED)
			return &t->sockets[i];
	return NULL;
}

void task_end(struct task *t)
{
	free(t->sockets);
	t->sockets = NULL;
	t->socket_count = t->socket_capacity = 0;
	t->alive = false;
}

void task_free(struct task *t)
{
	task_end(t);
	*t = (struct task){0};
}

void task_send(struct cluster *c, struct task *t, const struct socket *s, struct segment segment)
{
	wire_from_task(c, t, frame_tcp(s->label, s->tuple, &segment));
}

static struct socket *add_socket(struct task *t)
{
	if (t->socket_count == t->socket_capacity) {
		t->socket_capacity = 2 * t->socket_capacity + 16;
		t->sockets = reallocarray(t->sockets, t->socket_capacity, sizeof(*t->sockets));
		if (!t->sockets)
			abort();
	}
	return &t->sockets[t->socket_count++];
}

static void listener_receive(struct cluster *c, struct task *t, const struct frame *f)
{
	const struct tuple back = tuple_reverse(tuple_of(frame_ip(f)));
	const struct segment in = segment_of(frame_ip(f));
	struct segment reset;

	if (in.flags == TCP_SYN && !f->label.serial) { /* a flood gets SYN cookies */
		const struct segment cookie = {.ack = in.seq + 1, .flags = TCP_SYN | TCP_ACK};

		wire_from_task(c, t, frame_tcp(f->label, back, &cookie));
	} else if (in.flags == TCP_SYN) {
		struct socket *s = add_socket(t);

		*s = (struct socket){
		    .tuple = back, .dialed = c->clients[f->label.client].tuple, .label = f->label, .heard_at = c->now};
		tcp_accept(&s->tcp, &in, (uint32_t)cluster_random(c), mss_for(INNER_MTU, back.ipv6));
		check_new_socket(c, t, s);
		task_send(c, t, s, tcp_output(&s->tcp));
	} else if (tcp_refuse(&in, &reset)) {
		wire_from_task(c, t, frame_tcp(f->label, back, &reset));
	}
}

/* Call on a sign that the socket has lost its flow. Only these states excuse that. */
static void note_eviction(const struct cluster *c, struct socket *s)
{
	if (c->scenario->flow_buckets == BUCKETS_TINY &&
	    (s->tcp.state == TCP_SYN_RECEIVED || s->ignored_reset || (s->tcp.fin_sent && s->tcp.fin_received)))
		s->forgotten = true;
}

static void receive_tcp(struct cluster *c, struct task *t, const struct frame *f)
{
	struct socket *s = task_find_socket(t, tuple_reverse(tuple_of(frame_ip(f))));
	const struct segment in = segment_of(frame_ip(f));
	struct segment out;
	enum tcp_result result;
	enum tcp_state before;

	if (s && tcp_reopens(&s->tcp, &in)) {
		s->tcp.state = TCP_CLOSED;
		s = NULL;
	}
	if (!s) {
		listener_receive(c, t, f);
		return;
	}
	if ((in.flags == TCP_SYN || s->tcp.state == TCP_SYN_RECEIVED) && s->label.serial != f->label.serial)
		note_eviction(c, s);
	check_arrival_at_socket(c, t, s, f);
	before = s->tcp.state;
	result = tcp_input(&s->tcp, &in, c->now, &out);
	s->ignored_reset |= (in.flags & TCP_RST) && result != TCP_WAS_RESET;
	if (s->label.serial == f->label.serial && s->tcp.state != TCP_SYN_RECEIVED)
		s->heard_at = c->now;
	if (result == TCP_WAS_RESET)
		check_socket_reset(c, t, s, before);
	else if (result == TCP_ANSWER)
		task_send(c, t, s, out);
}

/* RFC 1191, RFC 8201. The node quotes the segment as the task sent it. */
static void receive_icmp(struct task *t, const struct frame *f)
{
	struct socket *s = task_find_socket(t, tuple_of(frame_quote(f)));

	if (s && frame_reported_mss(f))
		s->tcp.mss = frame_reported_mss(f);
}

void task_receive(struct cluster *c, struct task *t, const struct frame *f)
{
	check_arrival_at_task(c, t, f);
	if (frame_protocol(f) == PROTO_TCP)
		receive_tcp(c, t, f);
	else if (frame_protocol(f) == PROTO_UDP)
		udp_task_receive(c, t, f);
	else
		receive_icmp(t, f);
}

void task_lacks_flow(struct cluster *c, struct task *t, const struct frame *f)
{
	struct socket *s = task_find_socket(t, tuple_of(frame_ip(f)));

	if (s)
		note_eviction(c, s);
}

static uint64_t flow_key_of(const struct cluster *c, const struct task *t, const struct socket *s)
{
	const uint32_t client =
	    s->dialed.ipv6 ? pseudo_address_of(c->hash_key, address6_of_host(s->dialed.saddr)) : s->dialed.saddr;

	return lb_flow_key(__builtin_bswap32(client), lb_swap16(s->tuple.dport), t->id, false);
}

void task_note_evicted_handshakes(const struct cluster *c, struct task *t)
{
	for (struct socket *s = t->sockets; s && s < t->sockets + t->socket_count; s++)
		if (s->tcp.state == TCP_SYN_RECEIVED && !node_has_flow(t->node, flow_key_of(c, t, s)))
			note_eviction(c, s);
}

/* A socket with a client never gives up, so that the checks see every stall. */
static bool has_timed_out(struct cluster *c, const struct task *t, const struct socket *s)
{
	const uint32_t silence = c->now - s->heard_at;

	if (s->tcp.state == TCP_TIME_WAIT)
		return silence >= TIME_WAIT_TICKS;
	if (client_of_socket(c, t, s))
		return false;
	if (s->tcp.state == TCP_SYN_RECEIVED)
		return silence >= HANDSHAKE_TICKS;
	return silence >= (tcp_has_unacked(&s->tcp) ? RETRANSMIT_TICKS : KEEPALIVE_TICKS);
}

void task_run_timers(struct cluster *c, struct task *t)
{
	for (uint32_t i = t->socket_count; i-- > 0;) {
		struct socket *s = &t->sockets[i];

		if (s->tcp.state == TCP_CLOSED || has_timed_out(c, t, s)) {
			*s = t->sockets[--t->socket_count];
			continue;
		}
		/* Most servers close when they read the end; the others leave it half open a while. */
		if (s->tcp.fin_received && (s->label.serial % 4 || cluster_one_in(c, 16)))
			tcp_shutdown(&s->tcp);
		if (tcp_has_unacked(&s->tcp))
			task_send(c, t, s, tcp_output(&s->tcp));
	}
}

static bool asks_by_ipv6(const struct node *n)
{
	return n->env.ipv6 && !n->env.packet6.translated;
}

bool task_lacks_udp_socket(void *node, const struct lb_task *task)
{
	const struct node *n = node;
	const struct task *t = task_find(n->cluster, task->ifindex);

	return t && asks_by_ipv6(n) && t->stack != TASK_DUAL_STACK;
}

int task_lookup_socket(void *node, const struct lb_task *task, struct lb_socket_query *query)
{
	const struct node *n = node;
	struct tuple tuple = {LB_BE32(query->task_be), LB_BE32(query->client_be), lb_swap16(query->port_be),
			      lb_swap16(query->client_port_be), asks_by_ipv6(n)};
	struct task *t = task_find(n->cluster, task->ifindex);
	const struct socket *s;

	if (!t || !t->alive || cluster_find_target(tuple.sport) != t->service || (tuple.ipv6 && t->stack != TASK_DUAL_STACK))
		return LB_SOCKET_UNKNOWN;
	if (tuple.ipv6) {
		tuple.saddr = address6_host(&n->env.packet6.tuple.task);
		tuple.daddr = address6_host(&n->env.packet6.tuple.client);
	}
	s = task_find_socket(t, tuple);
	if (!s)
		return LB_SOCKET_NONE;
	if (s->tcp.state == TCP_TIME_WAIT)
		return LB_SOCKET_TIME_WAIT;
	if (s->tcp.state == TCP_SYN_RECEIVED)
		return LB_SOCKET_HANDSHAKE;
	query->rcv_nxt = s->tcp.rcv_nxt;
	query->snd_una = s->tcp.snd_una;
	return s->tcp.fin_sent && s->tcp.fin_received ? LB_SOCKET_CLOSING : LB_SOCKET_ESTABLISHED;
}
