/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_KERNEL_TRAFFIC_H
#define FL_TESTS_UNIT_DATAPLANE_KERNEL_TRAFFIC_H
/*
 * A model of the open connections on the links of wire.h. Each packet must come out, and as the first one did.
 *
 *   clients --- OUTSIDE --- node: 8000 --> tasks 1 and 2
 *   two servers --'               8001 --> the servers, by fullnat and rr
 */
#include <sys/mman.h>

#include "tests/unit/dataplane/kernel/driver_node.h"

enum { TASKS_PORT = WEB, SERVERS_PORT, TARGET = 80, CONNECTIONS_MAX = 60000 };
#define SERVER(n) IP4(192, 0, 2, 50 + (n))

struct connection {
	uint16_t port;        /* TASKS_PORT or SERVERS_PORT */
	uint16_t source_port; /* as the backend sees it */
	uint32_t source, backend;
	bool closed;
};

/* Shared with child processes. */
static struct traffic {
	uint64_t requests; /* packets that backends have received */
	uint32_t count;
	struct connection connections[CONNECTIONS_MAX];
} *traffic;

static void traffic_begin(void)
{
	traffic = mmap(NULL, sizeof(*traffic), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	wire_shell("for n in 50 51; do ip neighbour replace 192.0.2.$n lladdr 02:00:00:00:02:$n dev up0 nud permanent; done");
}

static void traffic_backends(struct dp_backend tasks[2], struct director_server servers[2])
{
	for (uint32_t i = 0; i < 2; i++) {
		tasks[i] = backend;
		tasks[i].address = ADDR(TASK_ADDR(0, i + 1));
		tasks[i].interface = i ? "task2" : "task1";
		task_mac(tasks[i].mac, 0, i + 1);
		servers[i] = (struct director_server){.addr_be = BE32(SERVER(i)), .weight = 1, .state = LB_SERVER_ACTIVE};
	}
}

static struct packet_spec from_client(const struct connection *c, uint8_t flags)
{
	const uint32_t number = (uint32_t)(c - traffic->connections);

	return (struct packet_spec){.saddr = IP4(203, 0, 113, 1 + number % 200),
				    .daddr = NODE_ADDR(0),
				    .sport = (uint16_t)(2000 + number),
				    .dport = c->port,
				    .tcp_flags = flags};
}

static void send_spec(enum wire_end end, const struct packet_spec *spec)
{
	struct packet p;

	packet_build(&p, spec);
	wire_send(end, &p, NULL);
}

static enum wire_end end_of(const struct connection *c)
{
	return c->port == SERVERS_PORT ? OUTSIDE : c->backend == TASK_ADDR(0, 1) ? TASK1 : TASK2;
}

/* The first request tells the model the backend. All others must come out alike. */
static void take_request(struct connection *c, uint8_t flags)
{
	struct packet p;

	wire_take(c->backend || c->port == SERVERS_PORT ? end_of(c) : wire_first_of(TASK1, TASK2), &p, NULL);
	if (!c->backend)
		*c = (struct connection){c->port, get16(packet_at(&p, 34)), get32(packet_at(&p, 26)), get32(packet_at(&p, 30)),
					 false};
	assert_int_equal(*packet_at(&p, 47), flags);
	assert_int_equal(get32(packet_at(&p, 26)), c->source);
	assert_int_equal(get32(packet_at(&p, 30)), c->backend);
	assert_int_equal(get32(packet_at(&p, 34)), (uint32_t)c->source_port << 16 | TARGET);
	traffic->requests++;
}

static void request(struct connection *c, uint8_t flags)
{
	const struct packet_spec spec = from_client(c, flags);

	send_spec(OUTSIDE, &spec);
	take_request(c, flags);
}

static void reply(const struct connection *c, uint8_t flags)
{
	const struct packet_spec client = from_client(c, 0);
	struct packet_spec spec = {
	    .saddr = c->backend, .daddr = c->source, .sport = TARGET, .dport = c->source_port, .tcp_flags = flags};
	uint8_t macs[2][6];
	struct packet p;

	if (c->port == TASKS_PORT) {
		spec.eth_src = task_mac(macs[0], 0, c->backend & 0xff);
		spec.eth_dst = gateway_mac(macs[1], 0);
	}
	send_spec(end_of(c), &spec);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(*packet_at(&p, 47), flags);
	assert_int_equal(get32(packet_at(&p, 26)), NODE_ADDR(0));
	assert_int_equal(get32(packet_at(&p, 30)), client.saddr);
	assert_int_equal(get32(packet_at(&p, 34)), (uint32_t)c->port << 16 | client.sport);
}

static void open_connection(uint16_t port)
{
	struct connection *c = &traffic->connections[traffic->count++];

	assert_true(traffic->count < CONNECTIONS_MAX);
	*c = (struct connection){.port = port};
	request(c, TCP_SYN);
	reply(c, TCP_SYN | TCP_ACK);
	request(c, TCP_ACK);
}

/* The backend speaks first, because a client's packet could make a lost flow anew. */
static void talk(struct connection *c, bool closes)
{
	if (c->closed)
		return;
	reply(c, closes ? TCP_FIN | TCP_ACK : TCP_ACK);
	request(c, closes ? TCP_FIN | TCP_ACK : TCP_ACK);
	c->closed = closes;
}

static void check_counters(void)
{
	struct lb_task_counters counters;
	struct dp_view *view;
	uint64_t requests = 0;

	assert_int_equal(dp_view_glance(NULL, "/nowhere", &view, NULL), 0);
	for (uint32_t id = 1; id <= 2; id++) {
		assert_int_equal(dp_view_task(view, id, &counters), 0);
		requests += counters.rx_packets;
		assert_int_equal(dp_view_server(view, id, &counters), 0);
		requests += counters.rx_packets;
	}
	dp_view_close(view);
	assert_int_equal(requests, traffic->requests);
}
#endif
