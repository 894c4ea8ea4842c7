/* SPDX-License-Identifier: BSD-2-Clause */
/* Aliases of client ports (lb_alias.h, lb_admit.h), and the flows that release 6699dbd leaves behind. */
#include "tests/unit/lbtables/one_node.h"

static void forget_flows(void)
{
	memset(a.tables.flows, 0, sizeof(*a.tables.flows));
}

/* The offset wraps round for some ports, and leads below 1,024 for others. */
static void alias_of_every_port_leads_back_to_it(void **state)
{
	(void)state;
	for (uint32_t port = 0; port <= UINT16_MAX; port++) {
		struct connection first = to_web(NODE_ADDR(0), port), second = to_web(VIP, port);

		forget_flows();
		establish(&first);
		establish(&second);
		assert_int_equal(first.seen, port);
		assert_int_not_equal(second.seen, port);
		assert_true(second.seen >= 1024);
		assert_lives(&first);
	}
}

static void one_port_reaches_a_task_through_many_frontends(void **state)
{
	struct connection c[200];

	(void)state;
	for (uint16_t i = 0; i < 200; i++) {
		c[i] = (struct connection){i % 2 ? VIP : NODE_ADDR(0), (uint16_t)(WEB + i / 2), CLIENT_PORT, 0};
		node_port(&a, c[i].port, false, 1, WEB_TARGET, 0);
		establish(&c[i]);
	}
	for (int i = 0; i < 200; i++)
		assert_lives(&c[i]);
	assert_int_equal(a.env.reasons.packets[LB_REASON_FLOW_ALIASED], 199);
}

static void other_target_port_needs_no_alias(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = first;

	(void)state;
	second.port = WEB + 1;
	node_port(&a, second.port, false, 1, WEB_TARGET + 1, 0);
	establish(&first);
	establish(&second);
	assert_int_equal(second.seen, CLIENT_PORT);
	assert_lives(&first);
}

/* Each time, the client goes on to use the alias as a port of its own. */
static void syn_is_dropped_when_all_aliases_are_taken(void **state)
{
	struct connection own[1 + LB_ALIAS_MAX], second = to_web(VIP, CLIENT_PORT);
	uint32_t taken = 0, highest = 0;

	(void)state;
	second.seen = CLIENT_PORT;
	for (;;) {
		assert_true(taken <= LB_ALIAS_MAX);
		own[taken] = to_web(NODE_ADDR(0), second.seen);
		establish(&own[taken]);
		assert_int_equal(own[taken++].seen, second.seen);
		if (client_sends(&second, TCP_SYN) != LB_REASON_ENTRY_LOCAL)
			break;
		highest = (uint32_t)flow_of(&second)->value >> 27;
		assert_int_equal(task_sends(&second, TCP_RST | TCP_ACK), LB_REASON_REPLY_DIRECT);
	}
	assert_int_equal(highest, LB_ALIAS_MAX);
	assert_int_equal(client_sends(&second, TCP_SYN), LB_REASON_DROP_FLOW_CONFLICT);
	for (uint32_t i = 0; i < taken; i++)
		assert_lives(&own[i]);
	client_sends(&own[taken - 1], TCP_RST);
	establish(&second);
	assert_int_equal(second.seen, own[taken - 1].seen);
}

static void ended_connection_holds_no_port(void **state)
{
	static const struct {
		uint8_t client, task;
		enum lb_socket_state socket;
		bool holds;
	} cases[] = {
	    {TCP_FIN, TCP_FIN, LB_SOCKET_NONE, false},   {TCP_FIN, TCP_FIN, LB_SOCKET_TIME_WAIT, false},
	    {TCP_RST, 0, LB_SOCKET_NONE, false},         {0, TCP_RST, LB_SOCKET_NONE, false},
	    {TCP_FIN, TCP_FIN, LB_SOCKET_CLOSING, true}, /* the task waits for the last ACK */
	    {TCP_RST, 0, LB_SOCKET_ESTABLISHED, true},   /* the task has not believed the reset */
	    {TCP_FIN, 0, LB_SOCKET_ESTABLISHED, true},   {0, TCP_FIN, LB_SOCKET_ESTABLISHED, true},
	};
	struct kernel_socket *socket = kernels_open(&kernels, TASK_ADDR(0, 1), CLIENT_PORT, LB_SOCKET_NONE);

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);

		forget_flows();
		establish(&first);
		client_sends(&first, TCP_ACK | cases[i].client);
		task_sends(&first, TCP_ACK | cases[i].task);
		socket->state = cases[i].socket;
		establish(&second);
		assert_int_equal(second.seen != CLIENT_PORT, cases[i].holds);
	}
}

static void expired_handshake_holds_no_port(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);

	(void)state;
	for (uint32_t late = 0; late < 2; late++) {
		forget_flows();
		client_sends(&first, TCP_SYN);
		a.env.ticks += a.tables.config->ticks_new - 1 + late;
		establish(&second);
		assert_int_equal(second.seen == CLIENT_PORT, late);
	}
}

static void evicted_handshake_holds_its_port_while_its_socket_lives(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);
	struct connection others[LB_WAYS];

	(void)state;
	client_sends(&first, TCP_SYN);
	kernels_open(&kernels, TASK_ADDR(0, 1), CLIENT_PORT, LB_SOCKET_HANDSHAKE);
	establish_many(others, LB_WAYS);
	assert_null(flow_of(&first));
	establish(&second);
	assert_int_not_equal(second.seen, CLIENT_PORT);
	assert_lives(&first);
}

static void alias_stays_when_the_clients_own_port_becomes_free(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);

	(void)state;
	establish(&first);
	establish(&second);
	*flow_of(&first) = (struct lb_flow){0};
	assert_lives(&second);
	assert_int_equal(client_sends(&second, TCP_SYN), LB_REASON_ENTRY_LOCAL); /* an old duplicate */
	assert_int_not_equal(second.seen, CLIENT_PORT);
}

/* The first connection's socket has the client's own port, and other sequence numbers. */
static void socket_restores_a_lost_flow_with_its_alias(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);

	(void)state;
	establish(&first);
	establish(&second);
	kernels_open(&kernels, TASK_ADDR(0, 1), first.seen, LB_SOCKET_ESTABLISHED)->rcv_nxt += 1U << 30;
	kernels_open(&kernels, TASK_ADDR(0, 1), second.seen, LB_SOCKET_ESTABLISHED);
	forget_flows();
	assert_lives(&second);
}

/* The bits that hold an alias index now were the highest of 27 bits of ticks. */
static void flows_of_6699dbd_go_on_whatever_their_ticks(void **state)
{
	(void)state;
	for (uint32_t high = 0; high < 32; high++) {
		struct connection c = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);

		a.env.ticks = high << 22 | 1000;
		c.seen = CLIENT_PORT;
		forget_flows();
		a.tables.flows[0].way[0] =
		    (struct lb_flow){key_of(&c), 1ULL << 48 | (uint64_t)BE16(WEB) << 32 | a.env.ticks << 5 | ESTABLISHED};
		a.env.ticks += 7;
		assert_int_equal(lb_flow_age(flow_of(&c)->value, a.env.ticks), 7);
		assert_lives(&c);
		establish(&second);
		assert_int_not_equal(second.seen, CLIENT_PORT);
		client_sends(&c, TCP_RST);
		establish(&c);
		assert_int_equal(c.seen, CLIENT_PORT);
	}
}

static struct connection store_alias(uint16_t alias, uint32_t ticks)
{
	node_stored_alias(&a, 0, &(struct stored_alias){CLIENT_PORT, alias, WEB, WEB_TARGET, VIA_VIP, ticks});
	return (struct connection){VIP, WEB, CLIENT_PORT, alias};
}

static void alias_stored_by_6699dbd_keeps_working(void **state)
{
	(void)state;
	for (uint32_t high = 0; high < 32; high++) {
		struct connection c, first = to_web(NODE_ADDR(0), CLIENT_PORT);

		forget_flows();
		c = store_alias(50000, high << 22 | a.env.ticks);
		assert_int_equal(task_sends(&c, TCP_ACK), LB_REASON_REPLY_DIRECT);
		assert_lives(&c);
		establish(&first);
		assert_lives(&c);
	}
}

/* The stored alias would turn the replies of a computed one into another port's. */
static void computed_alias_avoids_a_stored_one(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), 30000), second = to_web(VIP, 30000), old;

	(void)state;
	establish(&first);
	establish(&second);
	*flow_of(&second) = (struct lb_flow){0};
	old = store_alias(second.seen, a.env.ticks);
	client_sends(&old, TCP_RST);
	establish(&second);
	assert_int_not_equal(second.seen, old.seen);
}

static void stored_alias_without_its_flow_is_ignored(void **state)
{
	struct connection c = store_alias(50000, a.env.ticks), own = to_web(VIP, 50000);

	(void)state;
	forget_flows();
	establish(&own);
	establish(&c);
	assert_int_equal(own.seen, 50000);
	assert_int_equal(c.seen, CLIENT_PORT);
	assert_lives(&own);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    NODE_TEST(alias_of_every_port_leads_back_to_it),
	    NODE_TEST(one_port_reaches_a_task_through_many_frontends),
	    NODE_TEST(other_target_port_needs_no_alias),
	    NODE_TEST(syn_is_dropped_when_all_aliases_are_taken),
	    NODE_TEST(ended_connection_holds_no_port),
	    NODE_TEST(expired_handshake_holds_no_port),
	    NODE_TEST(evicted_handshake_holds_its_port_while_its_socket_lives),
	    NODE_TEST(alias_stays_when_the_clients_own_port_becomes_free),
	    NODE_TEST(socket_restores_a_lost_flow_with_its_alias),
	    NODE_TEST(flows_of_6699dbd_go_on_whatever_their_ticks),
	    NODE_TEST(alias_stored_by_6699dbd_keeps_working),
	    NODE_TEST(computed_alias_avoids_a_stored_one),
	    NODE_TEST(stored_alias_without_its_flow_is_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
