// SPDX-License-Identifier: BSD-2-Clause
/* Affinity on a bench (bench.h). Every packet enters at a random node. FL_SEED varies the run. */
#include "tests/unit/lbtables/cluster/bench.h"

#define CLIENT(i) (IP4(100, 64, 0, 1) + 256 * (i))

enum { NODES = 5, CLIENTS_BOUND = 200 };

static const char *const options[] = {"affinity=1m", "scheduler=lc affinity=1m", "scheduler=rr affinity=1m,/24"};
enum { OPTIONS = sizeof(options) / sizeof(*options) };

static struct cluster *start(const char *line, bool has_leader, uint32_t tasks)
{
	struct cluster *c = bench_start(NODES, has_leader, line);

	for (uint32_t i = 0; i < tasks; i++)
		bench_add_task(c, i % NODES, 1);
	bench_publish(c);
	return c;
}

/* A short connection to either TCP port, or a new UDP flow. */
static uint32_t visit(struct cluster *c, uint32_t client)
{
	const uint32_t way = cluster_below(c, 3);
	const struct tuple tuple = bench_tuple(c, client, way == 1 ? BENCH_OTHER_PORT : BENCH_PORT);
	struct connection connection;

	if (way == 2) {
		const uint32_t task = bench_send(c, tuple, 0).task;

		assert_int_equal(bench_send(c, tuple, 0).task, task);
		return task;
	}
	connection = bench_open(c, tuple);
	bench_close(c, &connection);
	return connection.task;
}

/* Each task is a ring of its own: more than a search's hints reach back. */
static void scale_up(struct cluster *c, uint32_t count)
{
	while (count--) {
		bench_add_task(c, cluster_below(c, NODES), 1);
		bench_publish(c);
	}
}

static void a_client_keeps_its_task_while_the_ring_changes(void **state)
{
	(void)state;
	for (uint32_t run = 0; run < 2 * OPTIONS; run++) {
		struct cluster *c = start(options[run / 2], run % 2, 2);
		const bool by_prefix = strstr(options[run / 2], "/24");
		uint32_t tasks[CLIENTS_BOUND], on_new_tasks = 0;

		for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
			tasks[i] = visit(c, CLIENT(i));
		for (uint32_t round = 0; round < 4; round++) {
			scale_up(c, round % 2 ? 0 : 6);
			bench_set_weight(c, 1, (uint16_t)(1 + round % 2));
			bench_publish(c);
			c->now += 59;
			for (uint32_t i = 0; i < 2 * CLIENTS_BOUND; i++)
				assert_int_equal(visit(c, CLIENT(i / 2) + (by_prefix ? cluster_below(c, 250) : 0)), tasks[i / 2]);
		}
		assert_int_equal(bench_count(c, LB_REASON_SEARCH_WALK), 0);
		c->now += 61;
		for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
			on_new_tasks += visit(c, CLIENT(i)) > 2;
		assert_in_range(on_new_tasks, CLIENTS_BOUND * 6 / 10, CLIENTS_BOUND);
	}
}

static void only_a_new_client_costs_a_tour(void **state)
{
	struct cluster *c = start("affinity=1m", true, NODES);

	(void)state;
	assert_int_equal(bench_open(c, bench_tuple(c, CLIENT(1), BENCH_PORT)).syn_hops, NODES);
	assert_int_equal(bench_open(c, bench_tuple(c, CLIENT(1), BENCH_PORT)).syn_hops, 0);
	for (uint32_t i = 0; i < NODES; i++)
		c->nodes[i].env.budget.total = INT64_MAX;
	assert_int_equal(bench_open(c, bench_tuple(c, CLIENT(2), BENCH_PORT)).syn_hops, 0);
}

static void an_open_connection_keeps_the_binding(void **state)
{
	struct cluster *c = start("affinity=5s", true, 1);
	struct connection idle[20];
	uint32_t moved = 0;

	(void)state;
	for (uint32_t i = 0; i < 20; i++)
		idle[i] = bench_open(c, bench_tuple(c, CLIENT(i), BENCH_PORT));
	scale_up(c, 8);
	bench_pass_time(c, 20);
	for (uint32_t i = 0; i < 20; i++)
		bench_close(c, &idle[i]);
	bench_pass_time(c, 5);
	for (uint32_t i = 0; i < 10; i++)
		assert_int_equal(visit(c, CLIENT(i)), 1);
	bench_pass_time(c, 1);
	for (uint32_t i = 10; i < 20; i++)
		moved += visit(c, CLIENT(i)) != 1;
	assert_in_range(moved, 4, 10);
}

static void a_draining_task_loses_its_clients_for_good(void **state)
{
	(void)state;
	for (uint32_t run = 0; run < OPTIONS; run++) {
		struct cluster *c = start(options[run], true, NODES);
		uint32_t tasks[CLIENTS_BOUND];

		for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
			tasks[i] = visit(c, CLIENT(i));
		bench_set_weight(c, 1, 0);
		bench_publish(c);
		for (uint32_t i = 0; i < CLIENTS_BOUND; i++) {
			const uint32_t task = visit(c, CLIENT(i));

			assert_true(tasks[i] == 1 ? task != 1 : task == tasks[i]);
			tasks[i] = task;
		}
		bench_set_weight(c, 1, 1);
		bench_publish(c);
		for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
			assert_int_equal(visit(c, CLIENT(i)), tasks[i]);
	}
}

/* As a browser opens them, among those of other clients, which change the loads. */
static void concurrent_first_connections_reach_one_task(void **state)
{
	enum { BROWSERS = 4, EACH = 6, FLIGHTS = BROWSERS * EACH };

	(void)state;
	for (uint32_t run = 0; run < OPTIONS; run++) {
		struct cluster *c = start(options[run], true, 2 * NODES);

		for (uint32_t round = 0; round < 100; round++) {
			struct flight flights[FLIGHTS];

			for (uint32_t i = 0; i < FLIGHTS; i++)
				flights[i] =
				    bench_launch(c, bench_tuple(c, CLIENT(round * BROWSERS + i / EACH), BENCH_PORT), TCP_SYN);
			for (uint32_t left = FLIGHTS; left;) {
				struct flight *flight = &flights[cluster_below(c, FLIGHTS)];

				if (!flight->frame)
					continue;
				bench_hop(c, flight);
				left -= !flight->frame;
			}
			for (uint32_t i = 0; i < FLIGHTS; i++)
				assert_int_equal(flights[i].task, flights[i - i % EACH].task);
		}
	}
}

/* As in IPVS. */
static void a_bound_client_passes_the_limit(void **state)
{
	struct cluster *c = start("affinity=1m max-connections=1", true, 3);

	(void)state;
	for (uint32_t i = 0; i < 3; i++) {
		const uint32_t task = bench_open(c, bench_tuple(c, CLIENT(i), BENCH_PORT)).task;

		assert_int_equal(bench_load(c, task), 1);
		assert_int_equal(bench_open(c, bench_tuple(c, CLIENT(i), BENCH_PORT)).task, task);
	}
	assert_int_equal(bench_open(c, bench_tuple(c, CLIENT(3), BENCH_PORT)).task, 0);
}

/* With mh, a new client's task is that of its slot, so two clusters with one key agree on it. */
static void a_wider_prefix_inherits_no_binding(void **state)
{
	struct cluster *c = start("affinity=1m,/24", true, NODES);
	uint32_t tasks[CLIENTS_BOUND];

	(void)state;
	for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
		tasks[i] = visit(c, CLIENT(i));
	c = start("scheduler=rr affinity=1m", true, NODES);
	for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
		visit(c, CLIENT(i) & ~255U);
	bench_set_options(c, "affinity=1m,/24");
	bench_publish(c);
	for (uint32_t i = 0; i < CLIENTS_BOUND; i++)
		assert_int_equal(visit(c, CLIENT(i)), tasks[i]);
}

static void the_least_recent_binding_gives_way(void **state)
{
	struct node *n = &start("affinity=1m", true, 1)->nodes[0];

	(void)state;
	n->tables.binding_buckets = 1;
	for (uint64_t key = 10; key < 30; key++) {
		n->env.now_ns += 1000000000;
		lb_binding_store(&n->env, 9, LB_BINDING_HELD | 1);
		lb_binding_store(&n->env, key, key);
	}
	assert_int_equal(lb_binding_find(&n->env, 9, 60), LB_BINDING_HELD | 1);
	for (uint64_t key = 10; key < 30; key++)
		assert_int_equal(lb_binding_find(&n->env, key, 60), key < 30 - (LB_WAYS - 1) ? 0 : key);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_client_keeps_its_task_while_the_ring_changes),
	    cmocka_unit_test(only_a_new_client_costs_a_tour),
	    cmocka_unit_test(an_open_connection_keeps_the_binding),
	    cmocka_unit_test(a_draining_task_loses_its_clients_for_good),
	    cmocka_unit_test(concurrent_first_connections_reach_one_task),
	    cmocka_unit_test(a_bound_client_passes_the_limit),
	    cmocka_unit_test(a_wider_prefix_inherits_no_binding),
	    cmocka_unit_test(the_least_recent_binding_gives_way),
	};

	return cmocka_run_group_tests(tests, NULL, bench_stop);
}
