// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/check.h"

#include <stdio.h>

#include "lbtables/write/flows.h"
#include "tests/unit/lbtables/cluster/cluster.h"
#include "tests/unit/lbtables/twins.h"

enum {
	FAULTS_SHOWN = 3,    /* of each kind, in a scenario */
	PATIENCE_TICKS = 12, /* once nodes agree; probes take 3 of them */
	/* A client that shares a flood's account on some node waits 9 ticks for the next hash. */
	FLOOD_PATIENCE_TICKS = 8 * 9,
	FLOWS_END_TICKS = 300, /* more than the timers of task.c and of flows */
};

void check_fail(struct cluster *c, enum fault fault, struct label label, const char *text)
{
	cluster_trace(c, label, "FAULT: %s", text);
	if (c->figures->faults[fault]++ < FAULTS_SHOWN)
		printf("%s: tick %u, connection %u (FL_TRACE=%u): %s\n", c->scenario->name, c->now, label.serial, label.client_port,
		       text);
}

void check_arrival_at_task(struct cluster *c, const struct task *t, const struct frame *f)
{
	if (!frame_checksums_valid(f) || tuple_of(frame_ip(f)).daddr != task_address(t))
		check_fail(c, FAULT_CORRUPT, f->label, "a task got a wrong checksum or address");
	/* A later fragment whose first one was lost may come in either family. */
	if (ip_is_6(frame_ip(f)) && t->stack != TASK_DUAL_STACK && !upper_layer(frame_ip(f)).offset)
		check_fail(c, FAULT_CORRUPT, f->label, "a task got IPv6 although it listens on IPv4 alone");
}

/* Do flow keys have the same address for both clients? */
static bool share_address(struct tuple a, struct tuple b)
{
	return a.ipv6 == b.ipv6 && (a.saddr == b.saddr || (a.saddr - TWIN(0) < 2 && b.saddr - TWIN(0) < 2));
}

void check_new_socket(struct cluster *c, const struct task *t, const struct socket *s)
{
	const struct tuple dialed = s->dialed;
	const bool translated = dialed.ipv6 && !s->tuple.ipv6;

	if (c->clients[s->label.client].label.serial != s->label.serial)
		return;
	if (s->tuple.daddr != (translated ? pseudo_address_of(c->hash_key, address6_of_host(dialed.saddr)) : dialed.saddr))
		check_fail(c, FAULT_CORRUPT, s->label, "a task sees a wrong address of its client");
	c->figures->translated += translated;
	for (uint32_t i = 0; dialed.saddr - TWIN(0) < 2 && i < t->socket_count; i++) {
		const struct tuple other = t->sockets[i].dialed;

		c->figures->twins += other.saddr != dialed.saddr && share_address(other, dialed) && other.sport == dialed.sport;
	}
}

/* The sender of f, if that connection is open at both ends. */
static const struct client *open_connection_of(struct cluster *c, const struct frame *f)
{
	const struct client *client = &c->clients[f->label.client];

	return client->label.serial == f->label.serial && client->tcp.state == TCP_OPEN && client_socket(c, client) ? client : NULL;
}

/* s is left from an earlier connection. In TIME-WAIT its flow is open only if a SYN has reopened it, or if it was
 * evicted and has missed a FIN. */
static void note_stale_socket(const struct cluster *c, struct client *sender, const struct socket *s, const struct frame *f)
{
	const bool time_wait = s->tcp.state == TCP_TIME_WAIT;

	if (time_wait && segment_of(frame_ip(f)).flags == TCP_SYN)
		sender->met_time_wait = true;
	else if (tuple_equal(s->dialed, sender->tuple) &&
		 (s->tcp.state == TCP_OPEN || (time_wait && (sender->met_time_wait || s->forgotten))))
		sender->misled_at = c->now;
}

/* Is f a reset for another socket, which has reached s, the open socket of an earlier connection? */
static bool is_misled_reset(const struct client *sender, const struct socket *s, const struct frame *f)
{
	const struct segment segment = segment_of(frame_ip(f));

	if (s->label.serial == f->label.serial || s->tcp.state != TCP_OPEN || !tuple_equal(s->dialed, sender->tuple))
		return false;
	return (segment.flags & TCP_RST) && segment.seq != s->tcp.rcv_nxt;
}

/* Sequence numbers would hide nearly every mix-up, so arriving at the wrong socket is the fault. */
void check_arrival_at_socket(struct cluster *c, const struct task *t, const struct socket *s, const struct frame *f)
{
	struct client *sender = &c->clients[f->label.client];
	struct figures *figures = c->figures;

	if (sender->label.serial == f->label.serial && t->serial != sender->task)
		note_stale_socket(c, sender, s, f);
	if (sender->label.serial == f->label.serial && is_misled_reset(sender, s, f))
		sender->reset_misled_at = c->now;
	if (s->forgotten && s->label.serial == sender->label.serial && s->tcp.state == TCP_SYN_RECEIVED &&
	    !client_of_socket(c, t, s))
		sender->met_evicted_at = c->now;
	if (s->label.serial != f->label.serial) {
		if (segment_of(frame_ip(f)).length && s->tcp.state == TCP_OPEN && client_of_socket(c, t, s) &&
		    open_connection_of(c, f))
			check_fail(c, FAULT_CROSSED, f->label, "data reached another's socket");
	} else if (f->measured && client_of_socket(c, t, s)) {
		figures->arrived++;
		figures->extra_hops += f->extra_hops;
		if (f->extra_hops > figures->extra_hops_worst)
			figures->extra_hops_worst = f->extra_hops;
	}
}

void check_arrival_at_client(struct cluster *c, const struct frame *f)
{
	const struct client *own = segment_of(frame_ip(f)).length ? open_connection_of(c, f) : NULL;

	if (own && !tuple_equal(own->tuple, tuple_reverse(tuple_of(frame_ip(f)))))
		check_fail(c, FAULT_CROSSED, f->label, "a reply left with another's address or port");
}

void check_socket_reset(struct cluster *c, const struct task *t, const struct socket *s, enum tcp_state before)
{
	const struct client *client = client_of_socket(c, t, s);
	const bool had_finished = s->tcp.fin_sent && s->tcp.fin_received && s->tcp.snd_una == s->tcp.snd_nxt;

	if (!client || client->tcp.state != TCP_OPEN || had_finished)
		return;
	if (s->forgotten && before == TCP_SYN_RECEIVED)
		c->figures->limits[LIMIT_FORGOTTEN_RESET]++;
	else
		check_fail(c, FAULT_RESET, s->label, "the server was reset while its client lives");
}

/* Has s, a request socket of t, lost its flow, and has another connection taken the flow's key since? */
static bool has_lost_its_key(const struct task *t, const struct socket *s)
{
	if (!s->forgotten || s->tcp.state != TCP_SYN_RECEIVED)
		return false;
	for (const struct socket *other = t->sockets; other < t->sockets + t->socket_count; other++)
		if (other != s && share_address(other->dialed, s->dialed) && other->tuple.dport == s->tuple.dport)
			return true;
	return false;
}

void check_client_reset(struct cluster *c, const struct client *client, enum tcp_state before)
{
	const struct socket *s = before == TCP_OPEN ? client_socket(c, client) : NULL;

	if (before == TCP_SYN_SENT)
		check_fail(c, FAULT_NOT_OPENED, client->label, "a connect was reset");
	else if (s && has_lost_its_key(task_find(c, client->task), s))
		c->figures->limits[LIMIT_FORGOTTEN_RESET]++;
	else if (s)
		check_fail(c, FAULT_RESET, client->label, "the client was reset while its task lives");
}

void check_unreachable(struct cluster *c, const struct node *n, const struct frame *f)
{
	const uint8_t *quote = frame_quote(f);
	const uint32_t service = cluster_find_port(tuple_of(quote).dport, upper_layer(quote).proto == PROTO_UDP)->service;

	if (!n->writing && n->active_backends[service])
		check_fail(c, FAULT_NOT_OPENED, f->label, "refused although a backend is active");
}

static bool is_served(struct cluster *c, uint32_t service)
{
	return view_active_backends(&cluster_newest_view(c)->services[service]);
}

/* A socket without an open connection or flow, which the client's segments could be meant for. */
static bool has_stale_socket(struct cluster *c, const struct client *client)
{
	for (const struct task *t = c->tasks; t < c->tasks + TASKS_MAX; t++)
		for (const struct socket *s = t->sockets; s && s < t->sockets + t->socket_count; s++)
			if (s->tcp.state != TCP_CLOSED && s->tcp.state != TCP_TIME_WAIT &&
			    share_address(s->dialed, client->tuple) && s->dialed.sport == client->tuple.sport &&
			    t->service == client->service &&
			    (s->tcp.state == TCP_SYN_RECEIVED || s->ignored_reset || !client_of_socket(c, t, s)))
				return true;
	return false;
}

/* Without a backend the entry node is a walk's origin, and one that is marked down proves nothing. */
static bool may_search_from_down_node(struct cluster *c, const struct client *client)
{
	const struct node *entry = wire_entry_node(c, client->tuple);

	return !is_served(c, client->service) && entry && c->draft.nodes[entry - c->nodes].down;
}

/* The limit that explains a fault of a connection that waited too long, or LIMITS. */
static enum limit limit_behind(struct cluster *c, const struct client *client, enum fault fault, bool client_spoke)
{
	const struct socket *s = client_socket(c, client);

	if (fault != FAULT_NOT_OPENED && c->now - client->misled_at < PATIENCE_TICKS / 2)
		return LIMIT_STALE_SOCKET;
	/* The connection that stalled so has left a request socket. Only a reset could free its port for the next. */
	if (fault == FAULT_NOT_OPENED && c->now - client->reset_misled_at < PATIENCE_TICKS / 2)
		return LIMIT_STALE_SOCKET;
	if (fault == FAULT_NOT_RESET && (has_stale_socket(c, client) || may_search_from_down_node(c, client)))
		return LIMIT_RESET_DELAYED;
	/* SYNs evict each other's flows, so the reset that would end TIME-WAIT finds none. */
	if (fault == FAULT_NOT_OPENED && client->met_time_wait && c->scenario->flow_buckets == BUCKETS_TINY)
		return LIMIT_FORGOTTEN;
	if (fault == FAULT_STALLED && c->now - client->met_evicted_at < PATIENCE_TICKS / 2)
		return LIMIT_FORGOTTEN;
	/* An evicted handshake under an alias: another socket, at the client's own port, gets the ACKs. */
	if (fault == FAULT_STALLED && s->forgotten && s->tcp.state == TCP_SYN_RECEIVED && s->tuple.dport != client->tuple.sport)
		return LIMIT_FORGOTTEN;
	if (fault != FAULT_STALLED || client_spoke || tcp_has_unacked(&client->tcp))
		return LIMITS;
	return s->forgotten ? LIMIT_FORGOTTEN : LIMITS;
}

static void give_up(struct cluster *c, struct client *client, enum fault fault, bool client_spoke)
{
	const enum limit limit = limit_behind(c, client, fault, client_spoke);

	if (limit == LIMITS)
		check_fail(c, fault, client->label, fault_name(fault));
	else
		c->figures->limits[limit]++;
	client_vanish(client);
}

/* By design no reset leaves while a node that might have the connection cannot be asked. */
static bool reset_is_provable(const struct cluster *c)
{
	for (uint32_t i = 0; i < NODES_MAX; i++)
		if (c->draft.nodes[i].vtep && !c->draft.nodes[i].down && !c->nodes[i].alive)
			return false;
	return true;
}

/* FAULTS if the connection waits for nothing. */
static enum fault waits_for(struct cluster *c, const struct client *client, bool probed)
{
	const struct socket *s;

	if (client->tcp.state == TCP_SYN_SENT)
		return is_served(c, client->service) ? FAULT_NOT_OPENED : FAULTS;
	if (client->tcp.state != TCP_OPEN)
		return FAULTS;
	s = client_socket(c, client);
	if (!s && !reset_is_provable(c))
		return FAULTS;
	if (!s)
		return probed || tcp_has_unacked(&client->tcp) ? FAULT_NOT_RESET : FAULTS;
	return tcp_has_unacked(&client->tcp) || tcp_has_unacked(&s->tcp) ? FAULT_STALLED : FAULTS;
}

/* The request sockets that repeated SYNs have left on other tasks than the one which the client has chosen. */
static uint32_t count_surplus_handshakes(const struct cluster *c, const struct client *client)
{
	uint32_t count = 0;

	for (const struct task *t = c->tasks; client->tcp.state == TCP_OPEN && t < c->tasks + TASKS_MAX; t++)
		for (const struct socket *s = t->sockets; s && s < t->sockets + t->socket_count; s++)
			count += t->serial != client->task && s->label.serial == client->label.serial &&
				 s->tcp.state == TCP_SYN_RECEIVED;
	return count;
}

/*
 * Lets time pass until no connection waits. probed: by client, or NULL if clients only answer.
 *
 * Each surplus request socket takes half of a connection's packets (lb_ask_socket). Patience covers one of them. With
 * more, it begins when the others have timed out.
 */
static void await_connections(struct cluster *c, const bool *probed)
{
	const uint32_t patience = c->scenario->ack_flood ? FLOOD_PATIENCE_TICKS : PATIENCE_TICKS;
	uint32_t since[CLIENTS] = {0};

	for (uint32_t tick = 0, waiting = 1; waiting; tick++) {
		wire_run(c);
		waiting = 0;
		for (uint32_t i = 0; i < CLIENTS; i++) {
			struct client *client = &c->clients[i];
			const enum fault fault = waits_for(c, client, probed && probed[i]);

			if (fault == FAULTS)
				continue;
			if (count_surplus_handshakes(c, client) > 1)
				since[i] = tick;
			if (tick - since[i] < patience) {
				waiting++;
				if (fault == FAULT_NOT_RESET && !tcp_has_unacked(&client->tcp))
					client_talk(c, client);
				continue;
			}
			give_up(c, client, fault, probed && probed[i]);
		}
		if (waiting)
			cluster_tick(c);
	}
}

static void await_udp(struct cluster *c)
{
	for (struct udp_flow *flow = c->udp_flows; flow < c->udp_flows + UDP_FLOWS; flow++) {
		if (!wire_has_frontend(c, flow->tuple.daddr) || !is_served(c, flow->service))
			continue;
		flow->answered = false;
		for (uint32_t tick = 0; !flow->answered && tick < PATIENCE_TICKS; tick++) {
			if (tick)
				cluster_tick(c);
			udp_send(c, flow);
			wire_run(c);
		}
		if (!flow->answered)
			check_fail(c, FAULT_UDP_SILENT, flow->label, "a UDP flow gets no answer");
	}
}

void check_progress(struct cluster *c, uint32_t probe_one_in)
{
	bool probed[CLIENTS];

	c->wire.lossless = true;
	for (uint32_t i = 0; i < CLIENTS; i++) {
		probed[i] = c->clients[i].tcp.state == TCP_OPEN && cluster_one_in(c, probe_one_in);
		if (probed[i] && cluster_one_in(c, 2))
			client_make_server_talk(c, &c->clients[i]);
	}
	await_connections(c, NULL);
	for (uint32_t i = 0; i < CLIENTS; i++)
		if (probed[i] && c->clients[i].tcp.state == TCP_OPEN)
			client_talk(c, &c->clients[i]);
	await_connections(c, probed);
	await_udp(c);
	c->wire.lossless = false;
}

static void check_no_flow_left(struct cluster *c, const struct node *n, const struct flow_table *table)
{
	const struct lb_config *config = n->tables.config;

	if (table->ipv6 ? n->env.spilled6_count : n->env.spilled_count)
		check_fail(c, FAULT_LEAK, (struct label){0}, "a spilled flow outlives its socket");
	for (uint32_t b = 0; b <= *table->mask; b++)
		for (int i = 0; i < LB_WAYS; i++) {
			const struct lb_flow *way = &flow_table_bucket(table, b)->way[i];
			const struct label label = {.client_port = lb_swap16(lb_flow_client_port(way->key))};

			if (lb_flow_rank(config, way->key, way->value, c->now) == LB_RANK_ESTABLISHED)
				check_fail(c, FAULT_LEAK, label, "a flow outlives its socket");
		}
}

void check_flows_end(struct cluster *c)
{
	for (uint32_t i = 0; i < CLIENTS; i++)
		client_vanish(&c->clients[i]);
	for (uint32_t tick = 0; tick < FLOWS_END_TICKS; tick++) {
		cluster_tick(c);
		wire_run(c);
	}
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++) {
		if (!n->alive)
			continue;
		daemon_sweep(n);
		FLOW_TABLES_FOR_EACH (&n->tables, table)
			check_no_flow_left(c, n, &table);
		daemon_census(n);
		for (uint32_t task = 0; task < LB_TASKS_MAX; task++)
			if (n->tables.loads[task])
				check_fail(c, FAULT_LEAK, (struct label){0}, "a task's load outlives its connections");
	}
}
