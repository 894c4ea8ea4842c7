// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/client.h"

#include "tests/unit/lbtables/cluster/cluster.h"

enum { FIRST_PORT = 32768, PORTS = 28232, SHORT_MESSAGE = 24, LONG_MESSAGE = 2000 };

static struct client *find_client(struct cluster *c, struct tuple tuple)
{
	for (struct client *client = c->clients; client < c->clients + CLIENTS; client++)
		if (tuple_equal(client->tuple, tuple))
			return client;
	return NULL;
}

struct socket *client_socket(struct cluster *c, const struct client *client)
{
	struct task *t = task_find(c, client->task);

	for (uint32_t i = 0; t && i < t->socket_count; i++) {
		struct socket *s = &t->sockets[i];

		/* A repeated SYN can make a second socket, under an alias. */
		if (s->label.serial == client->label.serial && s->tcp.snd_nxt - client->tcp.rcv_nxt <= TCP_WINDOW &&
		    (s->tcp.state == TCP_OPEN || s->tcp.state == TCP_SYN_RECEIVED))
			return s;
	}
	return NULL;
}

struct client *client_of_socket(struct cluster *c, const struct task *t, const struct socket *s)
{
	struct client *client = &c->clients[s->label.client];

	if (client->label.serial != s->label.serial)
		return NULL;
	if (client->tcp.state == TCP_SYN_SENT)
		return client;
	return client->tcp.state == TCP_OPEN && client->task == t->serial && s->tcp.snd_nxt - client->tcp.rcv_nxt <= TCP_WINDOW
		   ? client
		   : NULL;
}

static void send_segment(struct cluster *c, const struct client *client, struct segment segment)
{
	struct frame *f = frame_tcp(client->label, client->tuple, &segment);

	f->measured = client->tcp.state == TCP_OPEN && client_socket(c, client);
	wire_from_client(c, f);
}

/* Ordinary clients have an address each, four to a /24. Half of all connections reuse a tuple. */
static struct tuple choose_tuple(struct cluster *c, const struct client *client)
{
	const uint32_t index = (uint32_t)(client - c->clients);
	struct tuple tuple = {.saddr = IP4(100, 64, index / 4, 1 + index % 4),
			      .daddr = cluster_pick_frontend(c),
			      .sport = (uint16_t)(FIRST_PORT + cluster_below(c, PORTS)),
			      .dport = cluster_pick_port(c, false)->port,
			      .ipv6 = cluster_one_in(c, 2)};

	if (wire_has_frontend(c, client->tuple.daddr) && cluster_one_in(c, 2))
		return client->tuple;
	if (index < PROXY_CLIENTS) {
		tuple.saddr = TWIN(tuple.ipv6 ? index % 2 : 0);
		tuple.sport = (uint16_t)(FIRST_PORT + cluster_below(c, PROXY_PORTS));
	}
	return tuple;
}

static void open_connection(struct cluster *c, struct client *client)
{
	static const uint32_t pauses[] = {1, 1, 2, 2, 4, 4, 30, 1000};
	const struct tuple tuple = choose_tuple(c, client);
	const struct client *holder = find_client(c, tuple);

	if (holder && holder != client)
		return;
	*client = (struct client){
	    .tuple = tuple,
	    .label = {++c->last_serial, (uint16_t)(client - c->clients), tuple.sport},
	    .service = cluster_find_port(tuple.dport, false)->service,
	    .pause = pauses[cluster_below(c, sizeof(pauses) / sizeof(*pauses))],
	};
	/* Idle connections would take all places in the end. */
	if (client->label.client % 2 && client->pause > 4)
		client->pause = 3;
	tcp_connect(&client->tcp, (uint32_t)cluster_random(c), mss_for(INNER_MTU, tuple.ipv6));
	send_segment(c, client, tcp_output(&client->tcp));
}

static uint32_t message_size(struct cluster *c)
{
	return cluster_one_in(c, 16) ? LONG_MESSAGE : SHORT_MESSAGE;
}

/* After its FIN a client can only send a keep-alive probe (RFC 1122 section 4.2.3.6). */
void client_talk(struct cluster *c, struct client *client)
{
	const bool wrote = tcp_write(&client->tcp, message_size(c));
	struct segment segment = tcp_output(&client->tcp);

	if (!wrote && !tcp_has_unacked(&client->tcp))
		segment.seq--;
	send_segment(c, client, segment);
}

void client_make_server_talk(struct cluster *c, struct client *client)
{
	struct socket *s = client_socket(c, client);

	if (s && tcp_write(&s->tcp, message_size(c)))
		task_send(c, task_find(c, client->task), s, tcp_output(&s->tcp));
}

void client_vanish(struct client *client)
{
	client->tcp.state = TCP_CLOSED;
	client->vanished = true;
}

static void end_connection(struct cluster *c, struct client *client)
{
	struct socket *s = client_socket(c, client);
	const uint32_t way = cluster_below(c, 10);

	cluster_trace(c, client->label, "ends in way %u", way);
	if (way < 4 && tcp_shutdown(&client->tcp))
		send_segment(c, client, tcp_output(&client->tcp));
	else if (way >= 4 && way < 7 && s && tcp_shutdown(&s->tcp))
		task_send(c, task_find(c, client->task), s, tcp_output(&s->tcp));
	else if (way == 7 && s)
		task_send(c, task_find(c, client->task), s, tcp_abort(&s->tcp));
	else if (way == 8)
		send_segment(c, client, tcp_abort(&client->tcp));
	else if (way == 9)
		client_vanish(client);
}

static void act_on_open(struct cluster *c, struct client *client)
{
	const uint32_t action = cluster_below(c, 16);

	if (client->tcp.fin_received && action < 12 && tcp_shutdown(&client->tcp))
		send_segment(c, client, tcp_output(&client->tcp));
	else if (action == 0)
		end_connection(c, client);
	else if (action < 5)
		client_make_server_talk(c, client);
	else
		client_talk(c, client);
}

void clients_act(struct cluster *c)
{
	for (struct client *client = c->clients; client < c->clients + CLIENTS; client++) {
		const enum tcp_state state = client->tcp.state;

		if (state == TCP_OPEN && cluster_one_in(c, client->pause))
			act_on_open(c, client);
		else if ((state == TCP_CLOSED || state == TCP_TIME_WAIT) && cluster_one_in(c, 3))
			open_connection(c, client);
	}
}

void clients_retransmit(struct cluster *c)
{
	for (struct client *client = c->clients; client < c->clients + CLIENTS; client++) {
		if (!wire_has_frontend(c, client->tuple.daddr))
			client_vanish(client); /* it dialed the address of a node that died */
		if (tcp_has_unacked(&client->tcp))
			send_segment(c, client, tcp_output(&client->tcp));
	}
}

/* Linux ignores an error whose sequence number is not in flight, and ends only a connect for one. */
static void receive_icmp(struct cluster *c, const struct frame *f)
{
	const uint8_t *quote = frame_quote(f);
	struct client *client = upper_layer(quote).proto == PROTO_TCP ? find_client(c, tuple_of(quote)) : NULL;

	if (!client || segment_of(quote).seq - client->tcp.snd_una > client->tcp.snd_nxt - client->tcp.snd_una)
		return;
	if (frame_reported_mss(f))
		client->tcp.mss = frame_reported_mss(f);
	else if (client->tcp.state == TCP_SYN_SENT)
		client->tcp.state = TCP_CLOSED;
}

static void receive_tcp(struct cluster *c, const struct frame *f)
{
	const struct tuple back = tuple_reverse(tuple_of(frame_ip(f)));
	const struct segment in = segment_of(frame_ip(f));
	struct client *client = find_client(c, back);
	enum tcp_state before;
	enum tcp_result result;
	struct segment out;

	check_arrival_at_client(c, f);
	c->figures->stray_answers += !f->label.serial;
	if (!client) {
		if (f->label.serial && tcp_refuse(&in, &out))
			wire_from_client(c, frame_tcp(f->label, back, &out));
		return;
	}
	if (client->vanished)
		return;
	before = client->tcp.state;
	result = tcp_input(&client->tcp, &in, c->now, &out);
	if (before == TCP_SYN_SENT && client->tcp.state == TCP_OPEN) {
		client->task = f->task;
		c->figures->opened++;
		c->figures->opened6 += back.ipv6;
	}
	if (result == TCP_WAS_RESET)
		check_client_reset(c, client, before);
	else if (result == TCP_ANSWER)
		send_segment(c, client, out);
}

void clients_receive(struct cluster *c, const struct frame *f)
{
	if (frame_protocol(f) == PROTO_ICMP)
		receive_icmp(c, f);
	else
		receive_tcp(c, f);
}
