/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_ONE_NODE_H
#define FL_TESTS_UNIT_LBTABLES_ONE_NODE_H
/* A mesh of one node with one bucket of flows, whose task 1 gets every connection of CLIENT's. */
#include "tests/unit/lbtables/kernels.h"

enum { ESTABLISHED = LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED };

static struct node a;
static struct kernels kernels;

struct connection {
	uint32_t addr; /* the frontend */
	uint16_t port, client_port;
	uint16_t seen; /* the client's port in the task's eyes, by the last packet that it got */
};

static inline int start(void **state)
{
	(void)state;
	node_start(&a, 0, 1);
	node_roster_alone(&a);
	node_ring1(&a, 1, 0, BACKEND(0, 1));
	publish(&a, 1, 0);
	kernels_start(&kernels, &a);
	return 0;
}

static inline int stop(void **state)
{
	(void)state;
	node_stop(&a);
	return 0;
}

static inline struct connection to_web(uint32_t addr, uint32_t client_port)
{
	return (struct connection){.addr = addr, .port = WEB, .client_port = (uint16_t)client_port};
}

static inline uint16_t target_of(const struct connection *c)
{
	return BE16(a.tables.ports[c->port].target_port_be);
}

/* Returns the reason. What is delivered has to be right but for the client's port. */
static inline uint8_t client_sends(struct connection *c, uint8_t tcp_flags)
{
	struct packet_spec s = request(c->addr, tcp_flags);
	struct lb_verdict v;
	struct packet p;

	s.sport = c->client_port;
	s.dport = c->port;
	packet_build(&p, &s);
	v = node_uplink(&a, &p);
	if (v.action == LB_DELIVER) {
		s.sport = c->seen = get16(packet_at(&p, 34));
		assert_delivered(&p, &s, 0, 1, target_of(c));
	}
	return v.reason;
}

/* Returns the reason. What leaves has to come from the frontend, for the client's own port. */
static inline uint8_t task_sends(const struct connection *c, uint8_t tcp_flags)
{
	struct packet_spec r = answer(0, 1, false);
	struct lb_verdict v;
	struct packet p;

	r.sport = target_of(c);
	r.dport = c->seen;
	r.tcp_flags = tcp_flags;
	packet_build(&p, &r);
	v = node_from_task(&a, &p, TASK_IFINDEX(0, 1));
	r.dport = c->client_port;
	if (v.action == LB_REPLY)
		assert_replied(&p, 0, &r, c->addr, c->port);
	return v.reason;
}

static inline void establish(struct connection *c)
{
	assert_int_equal(client_sends(c, TCP_SYN), LB_REASON_ENTRY_LOCAL);
	assert_int_equal(task_sends(c, TCP_SYN | TCP_ACK), LB_REASON_REPLY_DIRECT);
	assert_int_equal(client_sends(c, TCP_ACK), LB_REASON_ENTRY_LOCAL);
}

/* A segment from the client and one from the task: the connection has its port, and no search has ended. */
static inline void assert_lives(struct connection *c)
{
	const uint64_t unknown = a.env.reasons.packets[LB_REASON_SEARCH_UNKNOWN];
	const uint16_t seen = c->seen;

	assert_int_equal(client_sends(c, TCP_ACK), LB_REASON_ENTRY_LOCAL);
	assert_int_equal(c->seen, seen);
	assert_int_equal(a.env.reasons.packets[LB_REASON_SEARCH_UNKNOWN], unknown);
	assert_int_equal(task_sends(c, TCP_ACK), LB_REASON_REPLY_DIRECT);
}

static inline uint64_t key_of(const struct connection *c)
{
	return 1ULL << 49 | (uint64_t)BE16(c->seen) << 32 | BE32(CLIENT);
}

/* NULL: the bucket does not have it. */
static inline struct lb_flow *flow_of(const struct connection *c)
{
	for (int i = 0; i < LB_WAYS; i++) {
		struct lb_flow *way = &a.tables.flows[0].way[i];

		if (way->key == key_of(c) && BE16(way->value >> 32) == c->port)
			return way;
	}
	return NULL;
}

static inline struct lb_spill_key spill_key_of(const struct connection *c)
{
	return (struct lb_spill_key){key_of(c), BE16(target_of(c))};
}

/* Its value in the spill table; 0: it is not there. */
static inline uint64_t spilled(const struct connection *c)
{
	const struct lb_spill_key key = spill_key_of(c);

	return lb_env_spill_get(&a.env, &key);
}

/* Establishes connections from the ports 1 to count, a tick apart. */
static inline void establish_many(struct connection *c, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		a.env.ticks++;
		c[i] = to_web(NODE_ADDR(0), 1 + i);
		establish(&c[i]);
	}
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
#endif
