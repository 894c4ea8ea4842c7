// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/site.h"

#include <stdlib.h>

enum {
	MS = 1000 * 1000,
	SERVER_DELAY_NS = 300 * 1000,
	RTO_NS = 200 * MS,
	SYN_RTO_NS = 1000 * MS,
	TRIES = 7,
	DATA = 8, /* bytes that each side sends */
	HEADER = 28,
	CLIENT_PORTS = 64000,
	COLLISIONS_APART = 300,
	FORGED = 0, /* the connection of a flood's segments */
};

struct segment {
	struct tuple tuple;
	uint32_t seq, ack, stamp, echo;
	uint32_t connection; /* that has made it; the wire does not show it */
	uint8_t flags, length;
	bool stamped;
	uint8_t bytes[HEADER + DATA];
};

enum place { NODE_FROM_CLIENT, NODE_FROM_SERVER, AT_CLIENT, AT_SERVER, CLIENT_TIMER, SERVER_TIMER };

struct event {
	uint64_t at_ns, order;
	enum place place;
	struct segment segment;
};

enum state { CLOSED, SYN_SENT, SYN_RECEIVED, OPEN, TIME_WAIT };

/* It sends a SYN, then DATA bytes, then a FIN. */
struct socket {
	struct tuple tuple; /* as it sends */
	enum state state;
	uint32_t connection, first, unacknowledged, next, expected, recent, clock;
	uint32_t received; /* bytes */
	uint64_t due_ns;   /* of the retransmission, or the end of TIME-WAIT */
	uint8_t tries;
	bool is_server, stamps, has_data, has_fin, got_fin, lingers;
};

enum closer { SERVER_FIRST, CLIENT_FIRST, HALF_CLOSE, BOTH_AT_ONCE, CLOSERS };

struct connection {
	struct socket socket;
	uint32_t delay_ns;
	enum closer closer;
	bool is_over, is_late;
};

struct site {
	struct bed *bed;
	struct site_options options;
	struct site_figures figures;
	struct connection *connections; /* from 1 */
	struct socket server[1 << 16];  /* by the node's port */
	uint32_t *by_port;              /* the last connection of each client's port */
	struct event *events;           /* a heap */
	size_t event_count, event_room;
	uint64_t order;
	bool is_closed;
	uint32_t collisions;  /* since the last one that caused a reset */
	uint64_t collided_ns; /* of the last one */
};

static uint32_t below(struct site *s, uint32_t bound)
{
	return bed_below(&s->options.seed, bound);
}

static uint64_t now(const struct site *s)
{
	return s->bed->env.now_ns;
}

static bool is_before(uint32_t a, uint32_t b)
{
	return (int32_t)(a - b) < 0;
}

static bool is_earlier(const struct event *a, const struct event *b)
{
	return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->order < b->order;
}

static void schedule(struct site *s, enum place place, uint64_t delay_ns, const struct segment *segment)
{
	const struct event event = {now(s) + delay_ns, s->order++, place, *segment};
	size_t i = s->event_count++;

	if (s->event_count > s->event_room) {
		struct event *larger = realloc(s->events, 2 * s->event_count * sizeof(*s->events));

		BED_CHECK(larger);
		s->events = larger;
		s->event_room = 2 * s->event_count;
	}
	for (; i && is_earlier(&event, &s->events[(i - 1) / 2]); i = (i - 1) / 2)
		s->events[i] = s->events[(i - 1) / 2];
	s->events[i] = event;
}

static struct event take_event(struct site *s)
{
	const struct event first = s->events[0], last = s->events[--s->event_count];
	size_t i = 0;

	for (size_t child; (child = 2 * i + 1) < s->event_count; i = child) {
		child += child + 1 < s->event_count && is_earlier(&s->events[child + 1], &s->events[child]);
		if (!is_earlier(&s->events[child], &last))
			break;
		s->events[i] = s->events[child];
	}
	s->events[i] = last;
	return first;
}

static void cross_link(struct site *s, enum place place, uint64_t delay_ns, const struct segment *segment)
{
	if (below(s, 1000) >= s->options.loss)
		schedule(s, place, delay_ns, segment);
}

static uint32_t *by_port(struct site *s, uint32_t address, uint16_t port)
{
	return &s->by_port[(address - BED_CLIENT(0)) << 16 | port];
}

static void send_segment(struct site *s, const struct socket *k, uint32_t seq, uint8_t flags, uint8_t length)
{
	const struct segment segment = {
	    k->tuple, seq,    k->expected,         k->clock + (uint32_t)(now(s) / MS), k->recent, k->connection,
	    flags,    length, .stamped = k->stamps};

	if (k->is_server)
		cross_link(s, NODE_FROM_SERVER, SERVER_DELAY_NS, &segment);
	else
		cross_link(s, NODE_FROM_CLIENT, s->connections[k->connection].delay_ns, &segment);
}

static void set_timer(struct site *s, struct socket *k, uint64_t delay_ns)
{
	k->due_ns = now(s) + delay_ns;
	schedule(s, k->is_server ? SERVER_TIMER : CLIENT_TIMER, delay_ns, &(struct segment){k->tuple, .connection = k->connection});
}

/* Sends everything from this number on, or else a bare ACK. */
static void transmit(struct site *s, struct socket *k, uint32_t from)
{
	const uint32_t end = k->first + 1 + (k->has_data ? DATA : 0) + k->has_fin;

	if (k->state != OPEN) {
		send_segment(s, k, k->first, k->state == SYN_SENT ? TCP_SYN : TCP_SYN | TCP_ACK, 0);
		set_timer(s, k, (uint64_t)SYN_RTO_NS << k->tries);
		return;
	}
	send_segment(s, k, from, TCP_ACK | (from != end && k->has_fin ? TCP_FIN : 0),
		     from != end && from == k->first + 1 ? DATA : 0);
	k->next = end;
	if (from != end)
		set_timer(s, k, (uint64_t)RTO_NS << k->tries);
}

static void close_socket(struct site *s, struct socket *k)
{
	struct connection *c = &s->connections[k->connection];

	k->state = CLOSED;
	if (!k->is_server && !c->is_over)
		s->figures.failed++;
	c->is_over |= !k->is_server;
}

static void on_timer(struct site *s, struct socket *k, uint32_t connection)
{
	if (k->connection != connection || k->due_ns != now(s) || k->state == CLOSED || k->state == TIME_WAIT ||
	    (k->state == OPEN && k->unacknowledged == k->next))
		return;
	if (k->state == SYN_SENT && !s->connections[connection].is_late) {
		s->connections[connection].is_late = true;
		s->figures.late++;
	}
	if (++k->tries == TRIES)
		close_socket(s, k);
	else
		transmit(s, k, k->unacknowledged);
}

static void check_header(const struct site *s, const struct socket *k, const uint8_t *header)
{
	const struct tuple client = s->connections[k->connection].socket.tuple;

	BED_CHECK(!memcmp(header, "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c", 16));
	BED_CHECK(
	    tuple_equals((struct tuple){get32(header + 16), get32(header + 20), get16(header + 24), get16(header + 26)}, client));
}

/* The programs: a request, a response, and a close by either side. */
static void run_program(struct site *s, struct socket *k)
{
	struct connection *c = &s->connections[k->connection];
	const bool has_all = k->received == DATA + (k->is_server && (s->options.service.flags & LB_POOL_PROXY) ? HEADER : 0U);

	if (k->is_server) {
		k->has_data = has_all;
		k->has_fin = has_all && (k->got_fin || c->closer == SERVER_FIRST || c->closer == BOTH_AT_ONCE);
	} else {
		k->has_data = true;
		k->has_fin = k->got_fin || c->closer >= HALF_CLOSE || (has_all && c->closer == CLIENT_FIRST);
		s->figures.completed += has_all && !c->is_over;
		c->is_over |= has_all;
	}
	k->lingers |= k->has_fin && !k->got_fin;
}

static void on_segment(struct site *s, struct socket *k, const struct segment *in)
{
	const bool takes = in->length || (in->flags & (TCP_SYN | TCP_FIN));
	const uint32_t sent = k->next;

	if ((in->flags & TCP_ACK) && is_before(k->unacknowledged, in->ack) && !is_before(k->next, in->ack)) {
		k->unacknowledged = in->ack;
		k->tries = 0;
	}
	/* A segment may repeat the header before its data, and the data before its FIN. */
	if (!(in->flags & TCP_SYN) && k->expected - in->seq <= in->length && !k->got_fin) {
		if (in->length && k->is_server && (s->options.service.flags & LB_POOL_PROXY) && !k->received)
			check_header(s, k, in->bytes);
		k->received += in->seq + in->length - k->expected;
		k->got_fin = in->flags & TCP_FIN;
		k->expected = in->seq + in->length + k->got_fin;
	}
	if (in->stamped && !is_before(k->expected, in->seq) && is_before(k->recent, in->stamp))
		k->recent = in->stamp;
	run_program(s, k);
	if (takes || sent != k->first + 1 + (k->has_data ? DATA : 0) + k->has_fin)
		transmit(s, k, sent);
	if (k->got_fin && k->has_fin && k->unacknowledged == k->next) {
		k->state = k->lingers ? TIME_WAIT : CLOSED;
		k->due_ns = now(s) + 60 * BED_SECOND;
	}
}

static void reset(struct site *s, const struct socket *k, const struct segment *in)
{
	struct socket answer = {tuple_reverse(in->tuple), .connection = k->connection, .is_server = k->is_server};

	if (!(in->flags & TCP_RST))
		send_segment(s, &answer, in->ack, TCP_RST, 0);
}

static void at_client(struct site *s, const struct segment *in)
{
	const uint32_t address = in->tuple.daddr - BED_CLIENT(0);
	const uint32_t id = address < s->options.clients ? *by_port(s, in->tuple.daddr, in->tuple.dport) : FORGED;
	struct socket *k = &s->connections[id].socket;

	BED_CHECK(!in->length || in->connection == id);
	if (id == FORGED)
		return;
	if (in->flags & TCP_RST) {
		s->figures.turned_away += k->state == SYN_SENT && in->ack == k->first + 1;
		if (k->state == SYN_SENT ? in->ack == k->first + 1 : k->state != CLOSED && in->seq == k->expected)
			close_socket(s, k);
	} else if (k->state == CLOSED || (k->state == SYN_SENT && in->ack != k->first + 1)) {
		reset(s, k, in);
		if (s->options.backlog && k->state == SYN_SENT && !k->tries) { /* Linux repeats its first SYN at once */
			k->tries++;
			transmit(s, k, k->first);
		}
	} else if (k->state == TIME_WAIT) {
		if (in->flags & TCP_FIN)
			send_segment(s, k, k->next, TCP_ACK, 0);
	} else if (k->state == OPEN) {
		on_segment(s, k, in);
	} else if (in->flags & TCP_SYN) {
		k->state = OPEN;
		k->stamps = in->stamped;
		k->recent = in->stamp;
		k->expected = in->seq + 1;
		send_segment(s, k, k->next, TCP_ACK, 0);
		on_segment(s, k, in);
	}
}

/* tcp_timewait_state_process of Linux, and tcp_twcheck of FreeBSD. */
static bool time_wait_accepts(const struct site *s, const struct socket *k, const struct segment *syn)
{
	const bool compares = !s->options.freebsd && k->stamps && syn->stamped;

	if (compares && is_before(syn->stamp, k->recent))
		return false;
	return is_before(k->expected, syn->seq) || (compares && is_before(k->recent, syn->stamp));
}

/*
 * tcp_check_req of Linux. With its window, resets lie 67,000 collisions apart on average. A wide one must not crowd them, nor spend
 * them on forged SYNs.
 */
static bool resets_handshake(struct site *s, const struct socket *k, const struct segment *syn)
{
	if (k->state != SYN_RECEIVED || syn->connection == FORGED || s->collisions < COLLISIONS_APART)
		return false;
	if (syn->seq - k->expected >= s->options.window)
		return false;
	/* After a flood the node passes the reset of a repeated SYN, as docs/servers.md says. sources_test.c has that case. */
	if (s->connections[syn->connection].socket.tries && now(s) - s->collided_ns > BED_SECOND)
		return false;
	s->collisions = 0;
	return true;
}

/* A server that sheds load does so before it looks at its sockets. */
static bool sheds(struct site *s)
{
	return s->options.shed && below(s, 1000) < s->options.shed;
}

static void on_syn(struct site *s, struct socket *k, const struct segment *in)
{
	const uint32_t first = below(s, UINT32_MAX);

	if (sheds(s)) {
		const struct socket firewall = {tuple_reverse(in->tuple), .connection = in->connection, .expected = in->seq + 1,
						.is_server = true};

		s->figures.shed += in->connection != FORGED;
		send_segment(s, &firewall, 0, TCP_RST | TCP_ACK, 0);
		return;
	}
	if (s->is_closed && (k->state == OPEN || k->state == TIME_WAIT)) {
		send_segment(s, k, k->next, TCP_ACK, 0);
		return;
	}
	if (!s->is_closed && k->state == SYN_RECEIVED && in->seq + 1 == k->expected) {
		transmit(s, k, k->first);
		return;
	}
	if (s->is_closed || resets_handshake(s, k, in)) {
		s->figures.collided += in->connection != FORGED;
		*k = (struct socket){tuple_reverse(in->tuple), CLOSED, in->connection, .expected = in->seq + 1, .is_server = true};
		send_segment(s, k, 0, TCP_RST | TCP_ACK, 0);
		return;
	}
	if (k->state == SYN_RECEIVED && s->options.backlog) {
		s->collisions++;
		s->collided_ns = now(s);
		send_segment(s, k, k->next, TCP_ACK, 0);
		return;
	}
	if (k->state == OPEN || (k->state == TIME_WAIT && !time_wait_accepts(s, k, in))) {
		s->figures.refused += k->state == TIME_WAIT;
		if (k->state == OPEN || !s->options.freebsd)
			send_segment(s, k, k->next, TCP_ACK, 0);
		return;
	}
	s->figures.reused += k->state == TIME_WAIT;
	*k = (struct socket){
	    tuple_reverse(in->tuple), SYN_RECEIVED,         in->connection, first, first, first + 1, in->seq + 1, in->stamp,
	    .is_server = true,        .stamps = in->stamped};
	if (in->connection != FORGED) {
		transmit(s, k, first);
		return;
	}
	send_segment(s, k, first, TCP_SYN | TCP_ACK, 0);
	if (!s->options.backlog) /* a cookie */
		k->state = CLOSED;
}

static void at_server(struct site *s, const struct segment *in)
{
	struct socket *k = &s->server[in->tuple.sport];

	k->is_server = true;
	if (k->state == TIME_WAIT && now(s) >= k->due_ns)
		k->state = CLOSED;
	BED_CHECK(!in->length || k->state == CLOSED || in->connection == k->connection);
	if (in->flags & TCP_RST) {
		if (in->seq == k->expected && (k->state != TIME_WAIT || !s->options.freebsd))
			k->state = CLOSED;
	} else if (in->flags & TCP_SYN) {
		on_syn(s, k, in);
	} else if (k->state == CLOSED || (k->state == SYN_RECEIVED && in->ack != k->first + 1)) {
		reset(s, k, in);
	} else if (k->state != TIME_WAIT) {
		k->state = OPEN;
		on_segment(s, k, in);
	} else if (in->flags & TCP_FIN) {
		k->recent = in->stamped && is_before(k->recent, in->stamp) ? in->stamp : k->recent;
		send_segment(s, k, k->next, TCP_ACK, 0);
	}
}

static void to_frame(const struct segment *segment, struct packet *p)
{
	struct packet_spec spec = bed_spec(segment->tuple, segment->flags);
	uint8_t *tcp;

	spec.fragment = FRAG_DF;
	spec.tcp_options = segment->stamped ? 3 : 0;
	spec.payload = segment->length;
	packet_build(p, &spec);
	tcp = packet_at(p, 34);
	put32(tcp + 4, segment->seq);
	put32(tcp + 8, segment->flags & TCP_ACK ? segment->ack : 0);
	if (segment->stamped) {
		put16(tcp + 22, 0x080a);
		put32(tcp + 24, segment->stamp);
		put32(tcp + 28, segment->echo);
	}
	l4_check_set(packet_at(p, 14), l4_length(packet_at(p, 14)));
}

static struct segment from_frame(struct packet *p, uint32_t connection)
{
	const uint8_t *ip = packet_at(p, 14), *tcp = ip + 20;
	const uint32_t header = (tcp[12] >> 4) * 4U;
	struct segment segment = {{get32(ip + 12), get32(ip + 16), get16(tcp), get16(tcp + 2)},
				  get32(tcp + 4),
				  get32(tcp + 8),
				  .connection = connection,
				  .flags = tcp[13],
				  .length = (uint8_t)(l4_length(ip) - header),
				  .stamped = header > 20 && get16(tcp + 22) == 0x080a};

	BED_CHECK(ip_check_valid(ip) && l4_check_valid(ip) && segment.length <= sizeof(segment.bytes));
	segment.stamp = segment.stamped ? get32(tcp + 24) : 0;
	segment.echo = segment.stamped ? get32(tcp + 28) : 0;
	memcpy(segment.bytes, tcp + header, segment.length);
	return segment;
}

static void at_node(struct site *s, const struct segment *in)
{
	const bool opens = in->flags == TCP_SYN && in->connection != FORGED;
	struct segment out;
	struct outcome o;
	struct packet p;

	to_frame(in, &p);
	o = bed_send(s->bed, &p, false);
	s->figures.dropped += opens && o.action != LB_DIRECT_TO_SERVER;
	if (!bed_is_forwarded(&o) && o.action != LB_DIRECT_RESET)
		return;
	out = from_frame(&p, in->connection);
	if (o.action != LB_DIRECT_TO_SERVER) {
		cross_link(s, AT_CLIENT, s->connections[in->connection].delay_ns, &out);
		return;
	}
	s->figures.unstamped += opens && in->stamped && !out.stamped;
	s->figures.carried += out.length == HEADER + DATA;
	cross_link(s, AT_SERVER, SERVER_DELAY_NS, &out);
}

/* Every fourth client sends no timestamps. */
static void open_connection(struct site *s, uint32_t id)
{
	const uint32_t client = id % s->options.clients, first = below(s, UINT32_MAX);
	const struct tuple tuple = {BED_CLIENT(client), BED_VIP, (uint16_t)(1024 + id / s->options.clients % CLIENT_PORTS),
				    BED_PORT};
	uint64_t clock_seed = client;
	struct connection *c = &s->connections[id];

	*c = (struct connection){.socket = {tuple, SYN_SENT, id, first, first, first + 1,
					    .clock = bed_below(&clock_seed, UINT32_MAX), .stamps = client % 4 != 3},
				 .delay_ns = 1 + below(s, s->options.delay_ms * MS),
				 .closer = (enum closer)below(s, CLOSERS)};
	*by_port(s, tuple.saddr, tuple.sport) = id;
	transmit(s, &c->socket, first);
}

static void forge(struct site *s)
{
	const struct tuple tuple = {IP4(198, 18, 0, 0) + below(s, 1 << 17), BED_VIP, (uint16_t)(1024 + below(s, CLIENT_PORTS)),
				    BED_PORT};

	at_node(s, &(struct segment){tuple, below(s, UINT32_MAX), .flags = TCP_SYN});
}

static void run_until(struct site *s, uint64_t end_ns)
{
	while (s->event_count && s->events[0].at_ns <= end_ns) {
		const struct event e = take_event(s);

		s->bed->env.now_ns = e.at_ns;
		if (e.place == AT_CLIENT)
			at_client(s, &e.segment);
		else if (e.place == AT_SERVER)
			at_server(s, &e.segment);
		else if (e.place == CLIENT_TIMER)
			on_timer(s, &s->connections[e.segment.connection].socket, e.segment.connection);
		else if (e.place == SERVER_TIMER)
			on_timer(s, &s->server[e.segment.tuple.dport], e.segment.connection);
		else
			at_node(s, &e.segment);
	}
}

static void leave_time_waits(struct site *s)
{
	for (struct socket *k = s->server; s->options.leftovers && k < s->server + (1 << 16); k++) {
		const struct tuple tuple = {BED_SERVER(1), BED_NODE, BED_TARGET, (uint16_t)(k - s->server)};

		if (below(s, 1000) < s->options.leftovers)
			*k = (struct socket){tuple, TIME_WAIT, .next = below(s, UINT32_MAX), .expected = below(s, UINT32_MAX),
					     .due_ns = now(s) + 60 * BED_SECOND};
	}
}

struct site_figures site_run(struct bed *b, const struct site_options *options)
{
	const struct director_server server = bed_server(1, LB_FORWARD_FULLNAT, 1);
	const struct director_service service = {
	    .name = BED_PORT, .servers = &server, .server_count = 1, .ring_size = 1, .options = options->service};
	const uint64_t begin_ns = b->env.now_ns;
	struct site *s = calloc(1, sizeof(*s));
	struct site_figures figures;
	uint64_t forged = 0;

	BED_CHECK(s && bed_set(b, &service) > 0);
	s->bed = b;
	s->options = *options;
	s->connections = calloc(options->connections + 1, sizeof(*s->connections));
	s->by_port = calloc((size_t)options->clients << 16, sizeof(*s->by_port));
	BED_CHECK(s->connections && s->by_port);
	if (options->ports)
		b->tables.director.director->shared_count = (uint16_t)options->ports;
	leave_time_waits(s);
	for (uint32_t id = 1; id <= options->connections; id++) {
		const uint64_t at_ns = begin_ns + id * BED_SECOND / options->rate;

		run_until(s, at_ns);
		b->env.now_ns = at_ns;
		s->is_closed = options->is_closed && id > options->accepted;
		for (; forged < (uint64_t)id * options->flood_rate / options->rate; forged++)
			forge(s);
		open_connection(s, id);
		if (id % (4 * options->rate) == 0)
			bed_sweep(b);
	}
	run_until(s, UINT64_MAX);
	figures = s->figures;
	bed_audit(b);
	bed_drain(b);
	free(s->events);
	free(s->by_port);
	free(s->connections);
	free(s);
	return figures;
}
