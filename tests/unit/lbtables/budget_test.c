/* SPDX-License-Identifier: BSD-2-Clause */
/* The budget for walks (lb_budget.h): its shares, and how it refills. walk_test.c has it with packets. */
#include "tests/unit/lbtables/golden.h"

enum { TOTAL = 500000, SECOND_NS = 1000 * 1000 * 1000 };

static struct node a;

static int start(void **state)
{
	(void)state;
	node_start(&a, 0, 1);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node_stop(&a);
	return 0;
}

static bool has_budget(uint32_t source)
{
	return lb_budget_charge(&a.env, BE32(source), 0);
}

/* Lookups from so many sources in turn, step apart, until one is refused. Returns how many were not. */
static uint32_t spend(uint32_t first, uint32_t sources, uint32_t step)
{
	uint32_t count = 0;

	for (; count <= TOTAL && has_budget(first + count % sources * step); count++)
		lb_budget_charge(&a.env, BE32(first + count % sources * step), 1);
	return count;
}

static void one_address_gets_a_quarter(void **state)
{
	(void)state;
	assert_int_equal(spend(CLIENT, 1, 0), TOTAL / 4);
	assert_true(has_budget(CLIENT + 1));
}

static void one_prefix_gets_half(void **state)
{
	(void)state;
	assert_int_equal(spend(IP4(203, 0, 113, 0), 256, 1), TOTAL / 2);
	assert_false(has_budget(IP4(203, 0, 113, 255)));
	assert_true(has_budget(IP4(203, 0, 112, 255)));
	assert_true(has_budget(IP4(203, 0, 114, 0)));
}

static void all_sources_together_get_the_total(void **state)
{
	(void)state;
	assert_int_equal(spend(IP4(100, 64, 0, 1), 4096, 256), TOTAL);
	assert_false(has_budget(CLIENT));
}

static void budget_refills_with_time_up_to_one_second(void **state)
{
	(void)state;
	spend(CLIENT, 1, 0);
	a.env.now_ns += SECOND_NS / 10;
	assert_int_equal(spend(CLIENT, 1, 0), TOTAL / 4 / 10);
	a.env.now_ns += 5ULL * SECOND_NS;
	assert_int_equal(spend(CLIENT, 1, 0), TOTAL / 4);
}

static void overdraft_is_paid_back_first(void **state)
{
	(void)state;
	assert_true(lb_budget_charge(&a.env, BE32(CLIENT), TOTAL / 2));
	a.env.now_ns += SECOND_NS;
	assert_false(has_budget(CLIENT));
	a.env.now_ns++;
	assert_true(has_budget(CLIENT));
}

static void client_shares_a_floods_account_for_one_epoch_only(void **state)
{
	uint32_t unlucky = IP4(100, 64, 0, 0);

	(void)state;
	spend(CLIENT, 1, 0);
	while (has_budget(unlucky))
		assert_true(++unlucky < IP4(100, 65, 0, 0));
	a.env.now_ns = 9ULL * SECOND_NS;
	spend(CLIENT, 1, 0);
	assert_true(has_budget(unlucky));
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    NODE_TEST(one_address_gets_a_quarter),         NODE_TEST(one_prefix_gets_half),
	    NODE_TEST(all_sources_together_get_the_total), NODE_TEST(budget_refills_with_time_up_to_one_second),
	    NODE_TEST(overdraft_is_paid_back_first),       NODE_TEST(client_shares_a_floods_account_for_one_epoch_only),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
