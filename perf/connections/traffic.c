// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/traffic.h"

#include <stdio.h>
#include <string.h>

#include "lbtables/packet/lb_packet.h"
#include "perf/floors.h"

enum { CLIENT_PORT_FIRST = 32768 };

struct in6_addr traffic_client(uint32_t index, bool ipv6)
{
	static const struct in6_addr first6 = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0, 0xa}};

	return address_plus(ipv6 ? first6 : address_mapped(0xc6120000), index);
}

/* One to one on 31 bits, by walking the mixer's cycle. */
static uint32_t shuffle(uint32_t number)
{
	number &= INT32_MAX;
	do
		number = floors_mix(number);
	while (number > INT32_MAX);
	return number;
}

void traffic_connect(struct traffic *t, struct connection *c)
{
	const uint32_t number = t->next_number++, drawn = shuffle(number);
	const struct tuple replies = {.from = t->service.address,
				      .to = traffic_client(drawn % TRAFFIC_CLIENTS, !IN6_IS_ADDR_V4MAPPED(&t->service.address)),
				      .from_port = t->service.port,
				      .to_port = (uint16_t)(CLIENT_PORT_FIRST + drawn / TRAFFIC_CLIENTS)};

	*c = (struct connection){
	    .client = {.tuple = replies, .send_next = floors_mix(drawn), .stamp_offset = floors_mix(~drawn), .has_stamps = true},
	    .server = {.send_next = floors_mix(~number)},
	    .number = number,
	};
}

static struct tuple turned(const struct tuple *tuple)
{
	return (struct tuple){tuple->to, tuple->from, tuple->to_port, tuple->from_port};
}

static uint32_t sequence_space(uint8_t flags)
{
	if (flags & SEGMENT_PSH)
		return SEGMENT_DATA_BYTES;
	return (flags & (LB_TCP_SYN | LB_TCP_FIN)) != 0;
}

static void write_data(const struct connection *c, uint8_t data[SEGMENT_DATA_BYTES])
{
	for (uint32_t i = 0; i < SEGMENT_DATA_BYTES; i += 4)
		lb_store32(data + i, c->number + i);
}

static void emit(const struct traffic *t, struct end *end, uint8_t flags, struct segment *s)
{
	end->sent_stamp = end->stamp_offset + t->now_ms;
	*s = (struct segment){.tuple = turned(&end->tuple),
			      .seq = end->send_next,
			      .ack = end->receive_next,
			      .stamp = end->sent_stamp,
			      .echo = end->recent_stamp,
			      .window = (uint16_t)(TRAFFIC_TAGS + t->counts.packets % TRAFFIC_TAGS),
			      .flags = flags,
			      .has_stamp = end->has_stamps};
	end->send_next += sequence_space(flags);
}

static void absorb(struct end *end, const struct segment *s)
{
	end->receive_next = s->seq + sequence_space(s->flags);
	end->recent_stamp = s->stamp;
	end->has_stamps = s->has_stamp;
}

static void send_segment(struct traffic *t, struct connection *c, uint8_t flags)
{
	struct segment s;

	emit(t, t->flight->is_reply ? &c->server : &c->client, flags, &s);
	if (t->flight->is_reply && c->tunnel_be) {
		absorb(&c->client, &s);
		return;
	}
	write_data(c, s.data);
	segment_write(&s, &t->frames[t->count]);
	t->owners[t->count] = c;
	t->flags[t->count++] = flags;
	t->counts.packets++;
	t->counts.syns += flags == LB_TCP_SYN;
}

int traffic_send(struct traffic *t, const struct flight *flight, struct connection **batch, uint32_t count)
{
	t->flight = flight;
	t->count = 0;
	for (uint32_t i = 0; i < count; i++)
		for (const uint8_t *flags = flight->flags; *flags && !batch[i]->is_dead; flags++)
			send_segment(t, batch[i], *flags);
	return sockets_reserve(&t->sockets, count, t->now_ms);
}

static bool reaches_server(const struct traffic_service *service, const struct segment *syn)
{
	const struct in6_addr to = syn->tunnel_be ? address_mapped(ntohl(syn->tunnel_be)) : syn->tuple.to;
	const uint32_t index = ntohl(to.s6_addr32[3]) - ntohl(service->first_server.s6_addr32[3]);
	const struct in6_addr server = address_plus(service->first_server, index);

	if (index >= service->server_count || !IN6_ARE_ADDR_EQUAL(&to, &server) || syn->tuple.to_port != service->port)
		return false;
	return syn->tunnel_be || IN6_ARE_ADDR_EQUAL(&syn->tuple.from, &service->source);
}

/* This and the next two return what is wrong with a segment, or NULL. */
static const char *accept_syn(struct traffic *t, struct connection *c, const struct segment *syn)
{
	const struct tuple sent = turned(&c->client.tuple);
	enum syn_answer answer;

	if (t->service.server_count && !reaches_server(&t->service, syn))
		return "a wrong address or port";
	c->server.tuple = syn->tuple;
	c->tunnel_be = syn->tunnel_be;
	if (syn->tunnel_be) /* no client uses a port twice, so it meets no old socket */
		return memcmp(&syn->tuple, &sent, sizeof(sent)) != 0 ? "a wrong address or port" : NULL;
	answer = sockets_accept(&t->sockets, syn, t->now_ms, &c->server.send_next);
	if (answer == SYN_COLLIDES)
		return "the addresses and ports of another open connection";
	c->has_socket = true;
	t->counts.refused_syns += answer == SYN_REFUSED;
	return NULL;
}

static const char *check(const struct connection *c, const struct end *end, const struct segment *s)
{
	const bool is_syn = s->flags & LB_TCP_SYN;
	uint8_t data[SEGMENT_DATA_BYTES];

	if (memcmp(&s->tuple, &end->tuple, sizeof(s->tuple)) != 0)
		return "a wrong address or port";
	if (s->tunnel_be != c->tunnel_be)
		return "another server than its SYN";
	if (s->ack != end->send_next || (!is_syn && s->seq != end->receive_next))
		return "a wrong sequence number";
	if (s->has_stamp && s->echo != end->sent_stamp)
		return "a wrong timestamp";
	if (!is_syn && (s->has_stamp != end->has_stamps || (int32_t)(s->stamp - end->recent_stamp) < 0))
		return "a wrong timestamp";
	write_data(c, data);
	if (s->flags & SEGMENT_PSH && memcmp(s->data, data, sizeof(data)) != 0)
		return "wrong data";
	return NULL;
}

static const char *deliver(struct traffic *t, struct connection *c, uint8_t sent_flags, const struct segment *s)
{
	struct end *end = t->flight->is_reply ? &c->client : &c->server;
	const char *wrong;

	if (s->flags != sent_flags)
		return "wrong flags";
	wrong = sent_flags == LB_TCP_SYN ? accept_syn(t, c, s) : check(c, end, s);
	if (wrong)
		return wrong;
	absorb(end, s);
	if (c->has_socket && end == &c->server && s->flags & LB_TCP_FIN)
		sockets_rest(&t->sockets, s, t->now_ms);
	return NULL;
}

static void note_fault(struct traffic *t, const char *verb, const char *what)
{
	if (!*t->first_fault)
		snprintf(t->first_fault, sizeof(t->first_fault), "a packet of the flight \"%s\" %s %s", t->flight->name, verb,
			 what);
}

/* False: the connection has died. */
static bool receive_frame(struct traffic *t, uint32_t i)
{
	const bool is_lost = !t->frames[i].length;
	struct segment s;
	const char *wrong = segment_read(&t->frames[i], &s);

	if (t->flags[i] == LB_TCP_SYN && (is_lost || s.flags & LB_TCP_RST)) {
		t->counts.lost_syns++;
		return false;
	}
	if (is_lost) {
		t->counts.lost++;
		note_fault(t, "was", "not forwarded");
		return false;
	}
	if (!wrong)
		wrong = deliver(t, t->owners[i], t->flags[i], &s);
	if (wrong) {
		t->counts.wrong++;
		note_fault(t, "has", wrong);
	}
	return !wrong;
}

void traffic_receive(struct traffic *t)
{
	for (uint32_t i = 0; i < t->count; i++) {
		struct connection *c = t->owners[i];

		if (c->is_dead)
			continue;
		c->is_dead = !receive_frame(t, i);
		if (c->is_dead && c->has_socket)
			sockets_abort(&t->sockets, &c->server.tuple);
	}
}
