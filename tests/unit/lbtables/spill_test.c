/* SPDX-License-Identifier: BSD-2-Clause */
/* Established flows that find their bucket full (lb_flow.h, lb_reply.h), and the sweep (lb_sweep.h). */
#include "tests/unit/lbtables/one_node.h"

#include "lbtables/mesh/lb_sweep.h"

enum { ROOM = LB_WAYS + LB_HOST_SPILLED };

static struct connection c[ROOM];

static void oldest_flow_is_spilled_and_either_side_brings_it_back(void **state)
{
	(void)state;
	establish_many(c, LB_WAYS + 1);
	assert_null(flow_of(&c[0]));
	assert_int_equal(spilled(&c[0]) & 31, ESTABLISHED);
	assert_int_equal(task_sends(&c[0], TCP_ACK), LB_REASON_REPLY_DIRECT);
	assert_true(flow_of(&c[0]) && !spilled(&c[0]));
	assert_true(!flow_of(&c[1]) && spilled(&c[1]));
	assert_int_equal(client_sends(&c[1], TCP_FIN | TCP_ACK), LB_REASON_ENTRY_LOCAL);
	assert_int_equal(flow_of(&c[1])->value & 31, ESTABLISHED | LB_FLOW_FIN_CLIENT);
	assert_int_equal(a.env.spilled_count, 1);
}

static void syn_flood_spills_one_flow_and_loses_none(void **state)
{
	(void)state;
	establish_many(c, LB_WAYS);
	for (uint32_t port = 1000; port < 3000; port++) {
		struct connection flood = to_web(NODE_ADDR(0), port);

		assert_int_equal(client_sends(&flood, TCP_SYN), LB_REASON_ENTRY_LOCAL);
	}
	assert_int_equal(a.env.spilled_count, 1);
	for (int i = 0; i < LB_WAYS; i++)
		assert_lives(&c[i]);
}

static void full_tables_refuse_new_flows_and_keep_the_open_ones(void **state)
{
	struct connection more = to_web(NODE_ADDR(0), CLIENT_PORT);

	(void)state;
	establish_many(c, ROOM);
	assert_int_equal(client_sends(&more, TCP_SYN), LB_REASON_DROP_FLOW_FULL);
	for (int i = 0; i < ROOM; i++)
		assert_lives(&c[i]);
	client_sends(&c[ROOM - 1], TCP_RST);
	establish(&more);
}

static void flow_that_has_to_stay_spilled_still_closes(void **state)
{
	(void)state;
	establish_many(c, ROOM);
	client_sends(&c[0], TCP_FIN | TCP_ACK);
	task_sends(&c[0], TCP_FIN | TCP_ACK);
	assert_int_equal(spilled(&c[0]) & 31, ESTABLISHED | LB_FLOW_CLOSED);
	assert_int_equal(task_sends(&c[1], TCP_RST), LB_REASON_RESET_WITHHELD);
	assert_int_equal(spilled(&c[1]) & 31, ESTABLISHED | LB_FLOW_CLOSED);
}

static void spilled_flow_holds_its_port_and_keeps_its_alias(void **state)
{
	struct connection first = to_web(NODE_ADDR(0), CLIENT_PORT), second = to_web(VIP, CLIENT_PORT);

	(void)state;
	establish(&first);
	establish_many(c, LB_WAYS);
	assert_true(spilled(&first));
	establish(&second);
	assert_int_not_equal(second.seen, CLIENT_PORT);
	establish_many(c, 2 * LB_WAYS);
	assert_true(spilled(&second));
	assert_lives(&second);
	assert_lives(&first);
}

/* Both flows have one key, because their target ports differ. The other one's port is then unpublished. */
static void spilled_flow_is_found_behind_a_flow_with_its_key(void **state)
{
	struct connection web = to_web(NODE_ADDR(0), CLIENT_PORT), other = web;

	(void)state;
	other.port = WEB + 1;
	node_port(&a, other.port, false, 1, WEB_TARGET + 1, 0);
	establish(&web);
	establish_many(c, LB_WAYS);
	establish(&other);
	assert_true(spilled(&web));
	node_port(&a, other.port, false, 0, 0, 0);
	assert_lives(&web);
}

static void flow_of_an_ended_task_is_not_spilled(void **state)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_SYN);
	struct packet p;

	(void)state;
	establish_many(c, LB_WAYS);
	a.tables.tasks[1].addr_be = 0;
	node_ring1(&a, 1, 0, BACKEND(0, 2));
	packet_build(&p, &s);
	assert_verdict(node_uplink(&a, &p), LB_DELIVER, LB_REASON_ENTRY_LOCAL);
	assert_int_equal(a.env.spilled_count, 0);
}

static bool is_closed(const struct connection *which)
{
	return (flow_of(which)->value & LB_FLOW_CLOSED) == LB_FLOW_CLOSED;
}

static void sweep_closes_an_idle_flow_only_if_its_socket_is_gone(void **state)
{
	(void)state;
	establish_many(c, LB_SOCKET_CLOSING + 1);
	for (int socket = LB_SOCKET_UNKNOWN; socket <= LB_SOCKET_CLOSING; socket++)
		kernels_open(&kernels, TASK_ADDR(0, 1), c[socket].seen, (enum lb_socket_state)socket);
	a.env.ticks += 1000;
	lb_sweep_bucket(&a.env, NULL, 0);
	for (int socket = LB_SOCKET_UNKNOWN; socket <= LB_SOCKET_CLOSING; socket++)
		assert_int_equal(is_closed(&c[socket]), socket == LB_SOCKET_NONE);
}

static void sweep_leaves_a_flow_that_is_in_use(void **state)
{
	(void)state;
	establish_many(c, 1);
	a.env.ticks += a.tables.config->ticks_closed - 1;
	lb_sweep_bucket(&a.env, NULL, 0);
	assert_false(is_closed(&c[0]));
	a.env.ticks++;
	lb_sweep_bucket(&a.env, NULL, 0);
	assert_true(is_closed(&c[0]));
}

static void sweep_leaves_flows_whose_socket_it_cannot_ask_for(void **state)
{
	(void)state;
	establish_many(c, 1);
	a.env.ticks += 1000;
	publish(&a, 0, 0);
	lb_sweep_bucket(&a.env, NULL, 0);
	publish(&a, 1, 0);
	a.tables.tasks[1].netns = 0;
	lb_sweep_bucket(&a.env, NULL, 0);
	assert_false(is_closed(&c[0]));
}

static void sweep_closes_the_flows_of_an_ended_task(void **state)
{
	(void)state;
	establish_many(c, LB_WAYS);
	a.tables.tasks[1].addr_be = 0;
	lb_sweep_bucket(&a.env, NULL, 0);
	for (int i = 0; i < LB_WAYS; i++)
		assert_true(is_closed(&c[i]));
}

static void socket_reopens_a_flow_that_was_swept(void **state)
{
	(void)state;
	establish_many(c, 1);
	a.env.ticks += 1000;
	lb_sweep_bucket(&a.env, NULL, 0);
	kernels_open(&kernels, TASK_ADDR(0, 1), c[0].seen, LB_SOCKET_ESTABLISHED);
	assert_lives(&c[0]);
	assert_false(is_closed(&c[0]));
}

static void sweep_spilled(const struct connection *which)
{
	const struct lb_spill_key key = spill_key_of(which);

	lb_sweep_spilled(&a.env, NULL, &key);
}

static void sweep_removes_ended_spilled_flows_and_brings_others_back(void **state)
{
	(void)state;
	establish_many(c, LB_WAYS + 2);
	kernels_open(&kernels, TASK_ADDR(0, 1), c[0].seen, LB_SOCKET_ESTABLISHED);
	a.env.ticks += 1000;
	sweep_spilled(&c[0]);
	sweep_spilled(&c[1]);
	assert_true(spilled(&c[0])); /* it takes no established flow's place */
	assert_true(!spilled(&c[1]) && !flow_of(&c[1]));
	client_sends(&c[2], TCP_RST);
	sweep_spilled(&c[0]);
	assert_int_equal(a.env.spilled_count, 0);
	assert_int_equal(flow_of(&c[0])->value & 31, ESTABLISHED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    NODE_TEST(oldest_flow_is_spilled_and_either_side_brings_it_back),
	    NODE_TEST(syn_flood_spills_one_flow_and_loses_none),
	    NODE_TEST(full_tables_refuse_new_flows_and_keep_the_open_ones),
	    NODE_TEST(flow_that_has_to_stay_spilled_still_closes),
	    NODE_TEST(spilled_flow_holds_its_port_and_keeps_its_alias),
	    NODE_TEST(spilled_flow_is_found_behind_a_flow_with_its_key),
	    NODE_TEST(flow_of_an_ended_task_is_not_spilled),
	    NODE_TEST(sweep_closes_an_idle_flow_only_if_its_socket_is_gone),
	    NODE_TEST(sweep_leaves_a_flow_that_is_in_use),
	    NODE_TEST(sweep_leaves_flows_whose_socket_it_cannot_ask_for),
	    NODE_TEST(sweep_closes_the_flows_of_an_ended_task),
	    NODE_TEST(socket_reopens_a_flow_that_was_swept),
	    NODE_TEST(sweep_removes_ended_spilled_flows_and_brings_others_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
