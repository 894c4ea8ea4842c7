/* SPDX-License-Identifier: BSD-2-Clause */
/* The outcomes of a task's handshakes (lb_outcome_task.h), packet by packet. FL_SEED replays the random history. */
#include "tests/unit/lbtables/one_node.h"

#include <inttypes.h>

#include "lbtables/mesh/lb_task_fast.h"
#include "tests/unit/lbtables/outcome_model.h"

enum { FIRST_TICK = (1 << 22) - 8 }; /* a flow's time wraps soon */

static int start_counting(void **state)
{
	(void)state;
	node_start(&a, 0, 4096);
	node_roster_alone(&a);
	node_ring1(&a, 1, 0, BACKEND(0, 1));
	publish(&a, 1, 0);
	kernels_start(&kernels, &a);
	outcomes_clear();
	a.env.task_outcomes = by_cpu[0];
	a.env.syn_times = &syn_times;
	a.env.ticks = FIRST_TICK;
	return 0;
}

static struct connection syn(uint32_t client_port)
{
	struct connection c = to_web(NODE_ADDR(0), client_port);

	assert_int_equal(client_sends(&c, TCP_SYN), LB_REASON_ENTRY_LOCAL);
	return c;
}

static void retransmissions_count_once(void **state)
{
	struct connection c = syn(1000);

	(void)state;
	client_sends(&c, TCP_SYN);
	a.env.ticks++;
	client_sends(&c, TCP_SYN);
	for (int i = 0; i < 3; i++)
		task_sends(&c, TCP_SYN | TCP_ACK);
	client_sends(&c, TCP_SYN);
	assert_outcomes(a.env.ticks + 9, .attempts = 1, .answered = 1);
	for (int i = 0; i < 3; i++, a.env.ticks++)
		assert_lives(&c);
	assert_outcomes(a.env.ticks, .attempts = 1, .answered = 1, .completed = 1);
	task_sends(&c, TCP_RST | TCP_ACK);
	task_sends(&c, TCP_RST | TCP_ACK);
	assert_outcomes(a.env.ticks, .attempts = 1, .answered = 1, .completed = 1, .resets = 1);
}

static void a_port_that_is_used_again_counts_again(void **state)
{
	(void)state;
	for (uint32_t i = 1; i <= 3; i++) {
		const struct connection c = syn(1000);

		task_sends(&c, TCP_RST | TCP_ACK);
		task_sends(&c, TCP_RST | TCP_ACK);
		assert_outcomes(a.env.ticks + 9, .attempts = i, .refused = i);
	}
}

static void silence_shows_after_two_epochs_and_stays(void **state)
{
	struct connection c = syn(1000);

	(void)state;
	assert_outcomes(a.env.ticks + 1, .attempts = 1);
	assert_outcomes(a.env.ticks + 2, .attempts = 1, .unanswered = 1);
	for (int i = 0; i < 20; i++) {
		a.env.ticks++;
		client_sends(&c, TCP_SYN);
	}
	task_sends(&c, TCP_SYN | TCP_ACK);
	client_sends(&c, TCP_ACK);
	assert_outcomes(a.env.ticks + 9, .attempts = 1, .unanswered = 1, .completed = 1);

	c = syn(1001);
	a.env.ticks += a.tables.config->ticks_udp; /* no client repeats a SYN for so long */
	establish(&c);
	assert_outcomes(a.env.ticks + 9, .attempts = 3, .answered = 1, .unanswered = 2, .completed = 2);
}

/* At 1,000 jiffies a second a tick is a quarter of a second. */
static void short_ticks_wait_as_long(void **state)
{
	struct connection c;

	(void)state;
	a.tables.config->ticks_new = 234;
	c = syn(1000);
	syn(1001);
	a.env.ticks += 7;
	task_sends(&c, TCP_SYN | TCP_ACK);
	assert_outcomes(lb_task_epoch(234, a.env.ticks), .attempts = 2, .answered = 1);
	assert_outcomes(lb_task_epoch(234, a.env.ticks + 1), .attempts = 2, .answered = 1, .unanswered = 1);
}

static void a_flood_is_not_the_task_s_failure(void **state)
{
	static const uint32_t martians[] = {IP4(0, 0, 0, 0), IP4(127, 0, 0, 1), IP4(224, 0, 0, 5), IP4(239, 1, 2, 3), UINT32_MAX};
	struct connection c;
	struct packet p;

	(void)state;
	for (uint32_t i = 0; i < 500; i++) { /* answered, and never completed */
		c = syn(2000 + i);
		task_sends(&c, TCP_SYN | TCP_ACK);
	}
	for (size_t i = 0; i < sizeof(martians) / sizeof(martians[0]); i++) {
		struct packet_spec s = request(NODE_ADDR(0), TCP_SYN);

		s.saddr = martians[i];
		packet_build(&p, &s);
		node_uplink(&a, &p);
	}
	c = to_web(NODE_ADDR(0), 3000);
	client_sends(&c, TCP_SYN | TCP_FIN);
	c = syn(3001);
	client_sends(&c, TCP_RST);
	task_sends(&c, TCP_SYN | TCP_ACK);
	assert_outcomes(a.env.ticks + 9, .attempts = 501, .answered = 500);
}

static void the_fast_path_counts_the_ack(void **state)
{
	const struct connection c = syn(CLIENT_PORT);
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	const uint32_t via = a.env.arrival.via;

	(void)state;
	task_sends(&c, TCP_SYN | TCP_ACK);
	for (int i = 0; i < 3; i++, a.env.ticks++) {
		struct lb_verdict v = {0};
		struct packet p;
		struct lb_ip q;

		packet_build(&p, &s);
		q = lb_task_fast_ip(packet_at(&p, 0), p.length - LB_ETH_LEN);
		assert_true(lb_task_fast_flows_on(&a.env, a.tables.config, &q, via, false, 1, &v));
	}
	assert_outcomes(a.env.ticks, .attempts = 1, .answered = 1, .completed = 1);
}

static void answers_are_timed(void **state)
{
	const uint64_t began_ns = a.env.now_ns;
	struct lb_outcomes o;

	(void)state;
	for (uint32_t i = 0; i < LB_ANSWER_BUCKETS; i++) {
		const struct connection c = syn(1000 + i);

		a.env.now_ns += (i ? lb_answer_bound_us(i - 1) + 1ULL : lb_answer_bound_us(0)) * 1000;
		task_sends(&c, TCP_SYN | TCP_ACK);
		o = outcomes_at(a.env.ticks);
		assert_int_equal(o.answer_times[i], 1);
		assert_int_equal(outcomes_timed(&o), i + 1);
	}
	assert_int_equal(o.answer_us, (a.env.now_ns - began_ns) / 1000);
	for (uint32_t i = LB_ANSWER_BUCKETS; i < 10 * LB_TIMED_SYNS; i++) {
		const struct connection c = syn(1000 + i);

		task_sends(&c, TCP_SYN | TCP_ACK);
	}
	o = outcomes_at(a.env.ticks);
	assert_int_equal(outcomes_timed(&o), LB_TIMED_SYNS + 9);
}

static uint32_t below(uint64_t *seed, uint32_t bound)
{
	*seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(*seed >> 33) % bound;
}

struct modelled {
	struct connection c;
	enum { FREE, WAITS, LATE, ANSWERED, OPEN } state;
	uint32_t since;
};

static void model_step(struct modelled *m, uint32_t event, uint32_t new_port, struct lb_outcomes *want)
{
	const bool waits = m->state == WAITS || m->state == LATE;

	if (m->state == FREE) {
		*m = (struct modelled){syn(new_port), WAITS, a.env.ticks};
		want->attempts++;
	} else if (event == 0 && a.env.ticks - m->since < a.tables.config->ticks_udp) {
		client_sends(&m->c, TCP_SYN);
	} else if (event == 1) {
		task_sends(&m->c, TCP_RST | TCP_ACK);
		want->refused += m->state == WAITS;
		want->resets += !waits;
		m->state = FREE;
	} else if (event == 2) {
		client_sends(&m->c, TCP_RST);
		m->state = FREE;
	} else if (event == 3 || waits) {
		task_sends(&m->c, TCP_SYN | TCP_ACK);
		want->answered += m->state == WAITS;
		m->state = waits ? ANSWERED : m->state;
	} else {
		client_sends(&m->c, TCP_ACK);
		want->completed += m->state == ANSWERED;
		m->state = OPEN;
	}
}

/* Each packet meets any CPU, and a CPU's counters may pass to another, as when fairlead-dpdk restarts. */
static void random_history(void **state)
{
	uint64_t seed = getenv("FL_SEED") ? strtoull(getenv("FL_SEED"), NULL, 0) : 1;
	struct modelled all[24] = {0};
	struct lb_outcomes want = {0};

	(void)state;
	print_message("FL_SEED=%" PRIu64 "\n", seed);
	for (uint32_t step = 0; step < 20000; step++) {
		a.env.task_outcomes = by_cpu[below(&seed, OUTCOME_CPUS)];
		model_step(&all[below(&seed, 24)], below(&seed, 8), 1024 + step, &want);
		if (!below(&seed, 20))
			a.env.ticks += below(&seed, 8) ? 1 : below(&seed, 9);
		if (!below(&seed, 200)) {
			lb_outcome_counters_merge(&by_cpu[0][1], &by_cpu[2][1]);
			by_cpu[2][1] = (struct lb_outcome_counters){0};
		}
		for (struct modelled *m = all; m < all + 24; m++)
			if (m->state == WAITS && a.env.ticks - m->since >= LB_EPOCHS_IN_TIME) {
				m->state = LATE;
				want.unanswered++;
			}
		assert_outcomes_equal(outcomes_at(a.env.ticks), want);
	}
	assert_true(want.answered && want.refused && want.unanswered && want.completed && want.resets);
}

int main(void)
{
#define COUNTING_TEST(name) cmocka_unit_test_setup_teardown(name, start_counting, stop)
	const struct CMUnitTest tests[] = {
	    COUNTING_TEST(retransmissions_count_once),
	    COUNTING_TEST(a_port_that_is_used_again_counts_again),
	    COUNTING_TEST(silence_shows_after_two_epochs_and_stays),
	    COUNTING_TEST(short_ticks_wait_as_long),
	    COUNTING_TEST(a_flood_is_not_the_task_s_failure),
	    COUNTING_TEST(the_fast_path_counts_the_ack),
	    COUNTING_TEST(answers_are_timed),
	    COUNTING_TEST(random_history),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
