// SPDX-License-Identifier: BSD-2-Clause
/* Each scheduler against its definition, and max-connections, on a bench (bench.h). FL_SEED varies the run. */
#include <stdio.h>

#include "tests/unit/lbtables/cluster/bench.h"

#define CLIENT(i) (IP4(100, 64, 0, 0) + (i))

enum { TASKS = 6, OPEN = 720 };

static const uint16_t equal[TASKS] = {1, 1, 1, 1, 1, 1}, unequal[TASKS] = {1, 2, 3, 4, 5, 1};
enum { UNEQUAL_SUM = 16 };

static struct connection connections[8 * OPEN];

/* Six tasks, dealt over the nodes. */
static struct cluster *start(uint32_t nodes, const char *options, const uint16_t weights[TASKS])
{
	struct cluster *c = bench_start(nodes, nodes % 2, options);

	for (uint32_t i = 0; i < TASKS; i++)
		bench_add_task(c, i % nodes, weights[i]);
	bench_publish(c);
	return c;
}

static struct connection open_one(struct cluster *c)
{
	return bench_open(c, bench_tuple(c, CLIENT(cluster_below(c, 1000)), BENCH_PORT));
}

/* counts: by task, and at 0 the refused ones. */
static void open_many(struct cluster *c, uint32_t count, uint32_t *counts)
{
	for (uint32_t i = 0; i < count; i++) {
		connections[i] = open_one(c);
		counts[connections[i].task]++;
	}
}

static uint32_t spread(const uint32_t *counts)
{
	uint32_t most = 0, least = UINT32_MAX;

	for (uint32_t task = 1; task <= TASKS; task++) {
		most = counts[task] > most ? counts[task] : most;
		least = counts[task] < least ? counts[task] : least;
	}
	return most - least;
}

/* IPVS's figure as a fraction; the lowest wins. */
struct figure {
	uint64_t above, below;
};
static struct figure figure_of(const char *options, uint32_t active, uint16_t weight)
{
	if (!strcmp(options, "scheduler=lc"))
		return (struct figure){active, 1};
	if (!strcmp(options, "scheduler=wlc") || (!strcmp(options, "scheduler=nq") && !active))
		return (struct figure){active, weight};
	return (struct figure){active + 1, weight};
}

static void on_one_node_the_least_figure_always_wins(void **state)
{
	static const char *const schedulers[] = {"scheduler=lc", "scheduler=wlc", "scheduler=sed", "scheduler=nq"};

	(void)state;
	for (size_t s = 0; s < sizeof(schedulers) / sizeof(*schedulers); s++) {
		struct cluster *c = start(1, schedulers[s], unequal);
		uint32_t active[TASKS + 1] = {0}, count = 0;

		for (uint32_t i = 0; i < 2000; i++) {
			const uint32_t task = (connections[count++] = open_one(c)).task;
			const struct figure won = figure_of(schedulers[s], active[task], unequal[task - 1]);

			for (uint32_t other = 1; other <= TASKS; other++) {
				const struct figure lost = figure_of(schedulers[s], active[other], unequal[other - 1]);

				assert_true(won.above * lost.below <= lost.above * won.below);
			}
			active[task]++;
			while (count > cluster_below(c, 200)) {
				struct connection *closed = &connections[cluster_below(c, count)];

				bench_close(c, closed);
				active[closed->task]--;
				*closed = connections[--count];
			}
		}
	}
}

static void on_one_node_round_robin_keeps_its_order(void **state)
{
	struct cluster *c = start(1, "scheduler=rr", unequal);

	(void)state;
	for (uint32_t i = 0; i < 10 * TASKS; i++)
		assert_int_equal(open_one(c).task, i % TASKS + 1);
	c = start(1, "scheduler=wrr", unequal);
	for (uint32_t round = 0; round < 20; round++) {
		uint32_t counts[TASKS + 1] = {0};

		open_many(c, UNEQUAL_SUM, counts);
		for (uint32_t task = 1; task <= TASKS; task++)
			assert_int_equal(counts[task], unequal[task - 1]);
	}
}

/* IPVS gets that from its count of closed connections. */
static void idle_tasks_take_turns_under_lc(void **state)
{
	struct cluster *c = start(1, "scheduler=lc", equal);

	(void)state;
	for (uint32_t i = 0; i < 3 * TASKS; i++) {
		const struct connection connection = open_one(c);

		assert_int_equal(connection.task, i % TASKS + 1);
		bench_close(c, &connection);
	}
}

static void twos_compares_two_drawn_tasks(void **state)
{
	struct cluster *c = start(1, "scheduler=twos", equal);
	uint32_t drawn_twice = 0;

	(void)state;
	/* With one task busy, that task wins only against itself: once in 36 times. */
	c->nodes[0].tables.loads[c->tasks[1].id] = 1000;
	for (uint32_t i = 0; i < 3600; i++) {
		const struct connection connection = open_one(c);

		drawn_twice += connection.task == 1;
		bench_close(c, &connection);
	}
	assert_in_range(drawn_twice, 60, 140);
}

static void connections_spread_evenly_over_nodes(void **state)
{
	static const char *const schedulers[] = {
	    "", "scheduler=rr", "scheduler=lc", "scheduler=sed", "scheduler=nq", "scheduler=wrr", "scheduler=twos"};

	(void)state;
	for (uint32_t nodes = 2; nodes <= TASKS; nodes += nodes < 4 ? 1 : 2)
		for (size_t s = 0; s < sizeof(schedulers) / sizeof(*schedulers); s++) {
			const bool ignores_weights = s == 1 || s == 2;
			struct cluster *c = start(nodes, schedulers[s], ignores_weights ? unequal : equal);
			uint32_t counts[TASKS + 1] = {0}, syn_hops = 0, hops = 0;

			open_many(c, OPEN, counts);
			for (uint32_t i = 0; i < OPEN; i++) {
				syn_hops += connections[i].syn_hops;
				hops += bench_talk(c, &connections[i]);
			}
			print_message("%u nodes, %-14s spread %2u, extra hops: SYN %.2f, later %.2f\n", nodes, schedulers[s],
				      spread(counts), (double)syn_hops / OPEN, (double)hops / OPEN);
			assert_in_range(spread(counts), 0, s ? 10 : OPEN);
			assert_in_range(syn_hops, 0, s ? 2 * OPEN : 0);
			assert_in_range(hops, 0, s ? OPEN / 2 : 0);
			assert_int_equal(bench_count(c, LB_REASON_SEARCH_WALK), 0);
		}
}

static void weights_hold_within_two_percent(void **state)
{
	static const char *const schedulers[] = {"scheduler=wrr", "scheduler=wlc", "scheduler=sed", "scheduler=nq",
						 "scheduler=twos"};
	enum { EACH = 360 };

	(void)state;
	for (uint32_t nodes = 3; nodes <= TASKS; nodes += 3)
		for (size_t s = 0; s < sizeof(schedulers) / sizeof(*schedulers); s++) {
			uint32_t counts[TASKS + 1] = {0};

			open_many(start(nodes, schedulers[s], unequal), EACH * UNEQUAL_SUM, counts);
			for (uint32_t task = 1; task <= TASKS; task++)
				assert_in_range(counts[task] * 100, unequal[task - 1] * EACH * 98, unequal[task - 1] * EACH * 102);
		}
}

/* Task 1's share of the open connections against the mean, in percent, if it keeps each four times as long. */
static uint32_t slow_task_percent(uint32_t nodes, const char *options)
{
	enum { LIFE = 600, STEPS = 12000, RING = 4 * LIFE };
	struct cluster *c = start(nodes, options, equal);
	uint64_t slow = 0, all = 0, slow_sum = 0, all_sum = 0;

	for (uint32_t now = 0; now < STEPS; now++) {
		struct connection *oldest = &connections[now % RING], *due = &connections[(now + RING - LIFE) % RING];

		if (now >= LIFE && due->task != 1) {
			bench_close(c, due);
			all--;
		}
		if (now >= RING && oldest->task == 1) {
			bench_close(c, oldest);
			all--;
			slow--;
		}
		*oldest = open_one(c);
		all++;
		slow += oldest->task == 1;
		slow_sum += now > STEPS / 2 ? slow : 0;
		all_sum += now > STEPS / 2 ? all : 0;
	}
	return (uint32_t)(100 * slow_sum * TASKS / all_sum);
}

static void a_slow_task_holds_no_more_than_the_others(void **state)
{
	const uint32_t hash = slow_task_percent(3, ""), three = slow_task_percent(3, "scheduler=lc"),
		       six = slow_task_percent(TASKS, "scheduler=lc");

	(void)state;
	print_message("slow task: hash %u %%, lc on 3 nodes %u %%, on 6 nodes %u %%\n", hash, three, six);
	assert_in_range(hash, 200, 400);
	assert_in_range(three, 90, 110);
	assert_in_range(six, 90, 110);
}

static void a_new_task_joins_round_robin_without_a_burst(void **state)
{
	(void)state;
	for (uint32_t node = 2; node <= 3; node++) { /* beside other tasks, and on a node of its own */
		struct cluster *c = bench_start(4, true, "scheduler=rr");
		uint32_t counts[TASKS + 2] = {0};

		for (uint32_t i = 0; i < TASKS; i++)
			bench_add_task(c, i % 3, 1);
		bench_publish(c);
		open_many(c, 3000, counts);
		bench_add_task(c, node, 1);
		bench_publish(c);
		open_many(c, 700, counts);
		assert_in_range(counts[TASKS + 1], 95, 120);
	}
}

static void sh_keeps_an_address_on_one_task_without_a_hop(void **state)
{
	struct cluster *c = start(3, "scheduler=sh", equal);
	uint32_t counts[TASKS + 1] = {0};

	(void)state;
	for (uint32_t client = 0; client < 600; client++) {
		const struct connection first = bench_open(c, bench_tuple(c, CLIENT(client), BENCH_PORT));
		struct tuple other = bench_tuple(c, CLIENT(client), BENCH_OTHER_PORT);

		other.daddr = VIRTUAL_IP(1);
		assert_int_equal(bench_open(c, other).task, first.task);
		assert_int_equal(bench_send(c, bench_tuple(c, CLIENT(client), BENCH_PORT), 0).task, first.task);
		assert_int_equal(first.syn_hops + bench_talk(c, &first), 0);
		counts[first.task]++;
	}
	assert_in_range(spread(counts), 0, 70);
}

static void fo_uses_the_heaviest_task_alone(void **state)
{
	(void)state;
	for (uint32_t nodes = 2; nodes <= 3; nodes++) { /* static mode, and a leader */
		struct cluster *c = start(nodes, "scheduler=fo", unequal);
		const struct connection first = open_one(c);
		uint32_t counts[TASKS + 1] = {0};

		open_many(c, 50, counts);
		bench_set_weight(c, 5, 0);
		bench_publish(c);
		open_many(c, 30, counts);
		bench_talk(c, &first);
		bench_set_weight(c, 5, 5);
		bench_publish(c);
		open_many(c, 20, counts);
		assert_int_equal(counts[5], 70);
		assert_int_equal(counts[4], 30);
	}
}

static void a_repeated_syn_reaches_the_same_task(void **state)
{
	static const char *const options[] = {"scheduler=rr", "scheduler=lc", "scheduler=twos", "scheduler=lc affinity=1m"};

	(void)state;
	for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
		struct cluster *c = start(3, options[i], equal);

		for (uint32_t n = 0; n < 300; n++) {
			const struct tuple tuple = bench_tuple(c, CLIENT(n), BENCH_PORT);
			const uint32_t task = bench_send(c, tuple, TCP_SYN).task;

			open_one(c);
			assert_int_equal(bench_open(c, tuple).task, task);
		}
	}
}

/* The closed flow and the redirect of the port's last connection must not attract the next one. */
static void a_client_with_one_port_is_balanced(void **state)
{
	struct cluster *c = start(3, "scheduler=rr", equal);
	struct tuple tuples[20];
	uint32_t counts[TASKS + 1] = {0};

	(void)state;
	for (uint32_t i = 0; i < 20; i++)
		tuples[i] = bench_tuple(c, CLIENT(1), BENCH_PORT);
	for (uint32_t i = 0; i < OPEN; i++) {
		const struct connection connection = bench_open(c, tuples[cluster_below(c, 20)]);

		counts[connection.task]++;
		bench_close(c, &connection);
	}
	assert_in_range(spread(counts), 0, 20);
}

static void a_change_of_options_needs_no_walk(void **state)
{
	static const char *const options[] = {
	    "", "scheduler=sh", "scheduler=lc", "scheduler=fo", "affinity=1m,/28", "scheduler=rr affinity=1m"};
	enum { COUNT = sizeof(options) / sizeof(*options) };

	(void)state;
	for (uint32_t pair = 0; pair < COUNT * COUNT; pair++) {
		struct cluster *c = start(3, options[pair / COUNT], equal);
		uint32_t counts[TASKS + 1] = {0}, hops = 0;

		open_many(c, 200, counts);
		bench_set_options(c, options[pair % COUNT]);
		bench_publish(c);
		for (uint32_t i = 0; i < 200; i++) {
			bench_talk(c, &connections[i]);
			hops += bench_talk(c, &connections[i]);
		}
		assert_in_range(hops, 0, 200);
		if (bench_count(c, LB_REASON_SEARCH_WALK))
			fail_msg("from \"%s\" to \"%s\"", options[pair / COUNT], options[pair % COUNT]);
	}
}

static void a_lost_redirect_needs_no_walk(void **state)
{
	struct cluster *c = start(3, "scheduler=lc", equal);
	uint32_t counts[TASKS + 1] = {0};

	(void)state;
	open_many(c, OPEN, counts);
	for (uint32_t i = 0; i < OPEN; i++) {
		for (uint32_t node = 0; node < 3; node++)
			memset(c->nodes[node].env.redirects, 0, sizeof(c->nodes[node].env.redirects));
		assert_in_range(bench_talk(c, &connections[i]), 0, 3);
	}
	assert_int_equal(bench_count(c, LB_REASON_SEARCH_WALK), 0);
}

static void max_connections_fills_every_task_and_then_refuses(void **state)
{
	static const char *const options[] = {"max-connections=10", "scheduler=sh max-connections=10",
					      "scheduler=rr max-connections=10", "scheduler=twos max-connections=10"};

	(void)state;
	for (uint32_t run = 0; run < 3 * sizeof(options) / sizeof(*options); run++) {
		struct cluster *c = start(1 + run % 3 * 2, options[run / 3], unequal);
		uint32_t counts[TASKS + 1] = {0};

		open_many(c, 10 * TASKS + 10, counts);
		for (uint32_t task = 0; task <= TASKS; task++)
			assert_int_equal(counts[task], 10);
		for (uint32_t i = 0; i < 10 * TASKS; i++) {
			bench_close(c, &connections[i]);
			assert_int_equal(open_one(c).task, connections[i].task);
			assert_int_equal(open_one(c).task, 0);
		}
	}
}

static void the_census_corrects_the_loads(void **state)
{
	struct cluster *c = start(3, "", equal);
	uint32_t counts[TASKS + 1] = {0};
	int64_t sum = 0;

	(void)state;
	open_many(c, 120, counts);
	assert_int_equal(bench_load(c, 1), 0);
	bench_set_options(c, "scheduler=lc");
	bench_publish(c);
	for (uint32_t i = 0; i < 60; i++) /* handshakes that never end */
		bench_send(c, bench_tuple(c, CLIENT(i), BENCH_PORT), TCP_SYN);
	bench_send(c, bench_tuple(c, CLIENT(1), BENCH_PORT), 0);
	bench_pass_time(c, 1);
	for (uint32_t task = 1; task <= TASKS; task++)
		sum += bench_load(c, task);
	assert_int_equal(sum, 180);
	bench_pass_time(c, 60);
	for (uint32_t task = 1; task <= TASKS; task++)
		assert_int_equal(bench_load(c, task), counts[task]);
	for (uint32_t i = 0; i < 120; i++)
		bench_close(c, &connections[i]);
	for (uint32_t task = 1; task <= TASKS; task++)
		assert_int_equal(bench_load(c, task), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(on_one_node_the_least_figure_always_wins),
	    cmocka_unit_test(on_one_node_round_robin_keeps_its_order),
	    cmocka_unit_test(idle_tasks_take_turns_under_lc),
	    cmocka_unit_test(twos_compares_two_drawn_tasks),
	    cmocka_unit_test(connections_spread_evenly_over_nodes),
	    cmocka_unit_test(weights_hold_within_two_percent),
	    cmocka_unit_test(a_slow_task_holds_no_more_than_the_others),
	    cmocka_unit_test(a_new_task_joins_round_robin_without_a_burst),
	    cmocka_unit_test(sh_keeps_an_address_on_one_task_without_a_hop),
	    cmocka_unit_test(fo_uses_the_heaviest_task_alone),
	    cmocka_unit_test(a_repeated_syn_reaches_the_same_task),
	    cmocka_unit_test(a_client_with_one_port_is_balanced),
	    cmocka_unit_test(a_change_of_options_needs_no_walk),
	    cmocka_unit_test(a_lost_redirect_needs_no_walk),
	    cmocka_unit_test(max_connections_fills_every_task_and_then_refuses),
	    cmocka_unit_test(the_census_corrects_the_loads),
	};

	return cmocka_run_group_tests(tests, NULL, bench_stop);
}
