// SPDX-License-Identifier: BSD-2-Clause
/* Weights and turns against the definition of shares, for random services and canaries. */
#include "lbtables/rules/shares.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <math.h>
#include <stdlib.h>
#include <time.h>

enum { MEMBERS_MAX = 60, ROUNDS = 20000, TURNS = 1000, PERCENT = BALANCING_SHARE_ALL / 100 };

/* Each member's part of new connections, as shares.h states it. */
static void model(const struct share_member *members, size_t count, const uint16_t *shares, double *parts)
{
	double totals[SHARES_GROUPS_MAX] = {0}, gets[SHARES_GROUPS_MAX], taken = 0, all;

	for (size_t i = 0; i < count; i++)
		totals[members[i].group] += members[i].weight;
	for (int g = 1; g < SHARES_GROUPS_MAX; g++) {
		gets[g] = totals[g] > 0 ? shares[g] : 0;
		taken += gets[g];
	}
	gets[SHARES_MAIN] = totals[SHARES_MAIN] > 0 ? fmax(BALANCING_SHARE_ALL - taken, 0) : 0;
	all = taken + gets[SHARES_MAIN];
	for (size_t i = 0; i < count; i++) {
		const struct share_member m = members[i];

		parts[i] = m.weight && all > 0 ? gets[m.group] / all * m.weight / totals[m.group] : 0;
	}
}

static uint32_t below(unsigned int *seed, uint32_t limit)
{
	return (uint32_t)rand_r(seed) % limit;
}

static void check_round(unsigned int *seed)
{
	static const uint16_t some_shares[] = {0, 10, 5 * PERCENT, 33 * PERCENT, BALANCING_SHARE_ALL};
	const uint32_t count = 1 + below(seed, MEMBERS_MAX), groups = 1 + below(seed, SHARES_GROUPS_MAX);
	const uint32_t heaviest = below(seed, 2) ? 3 : BALANCING_WEIGHT_MAX;
	struct share_member members[MEMBERS_MAX];
	uint16_t shares[SHARES_GROUPS_MAX];
	uint32_t turns[TURNS], dealt[MEMBERS_MAX] = {0}, turn_count;
	double parts[MEMBERS_MAX], total = 0;

	for (int g = 0; g < SHARES_GROUPS_MAX; g++)
		shares[g] = some_shares[below(seed, 5)];
	for (uint32_t i = 0; i < count; i++)
		members[i] = (struct share_member){(uint16_t)below(seed, groups), (uint16_t)below(seed, heaviest + 1)};
	model(members, count, shares, parts);
	shares_weigh(members, count, shares);
	turn_count = shares_count_turns(members, count, TURNS);
	shares_deal_turns(members, count, turns, turn_count);
	for (uint32_t i = 0; i < turn_count; i++)
		dealt[turns[i]]++;
	for (uint32_t i = 0; i < count; i++)
		total += members[i].weight;
	for (uint32_t i = 0; i < count; i++) {
		assert_int_equal(members[i].weight > 0, parts[i] > 0);
		if (!members[i].weight) {
			assert_int_equal(dealt[i], 0);
			continue;
		}
		assert_true(fabs(members[i].weight / total - parts[i]) < 0.001);
		assert_true(fabs((double)dealt[i] / turn_count - parts[i]) < 0.002);
	}
}

static void random_services_get_their_shares(void **state)
{
	const char *given = getenv("FL_SEED");
	unsigned int seed = given ? (unsigned int)strtoul(given, NULL, 10) : (unsigned int)time(NULL);

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	for (int i = 0; i < ROUNDS; i++)
		check_round(&seed);
}

static void weights_are_small_numbers_where_they_can_be(void **state)
{
	struct share_member members[] = {{SHARES_MAIN, 10}, {SHARES_MAIN, 20}, {1, 1}};

	(void)state;
	shares_weigh(members, 2, (uint16_t[SHARES_GROUPS_MAX]){0});
	assert_int_equal(members[1].weight, 20);
	shares_weigh(members, 3, (uint16_t[SHARES_GROUPS_MAX]){0, 10 * PERCENT});
	assert_memory_equal(members, ((struct share_member[]){{SHARES_MAIN, 3}, {SHARES_MAIN, 6}, {1, 1}}), sizeof(members));
}

/* A client that opens 20 connections sees the shares too, wherever the round stands. */
static void turns_are_spread_over_the_round(void **state)
{
	const struct share_member members[] = {{SHARES_MAIN, 751}, {1, 249}};
	uint32_t turns[TURNS];

	(void)state;
	shares_deal_turns(members, 2, turns, TURNS);
	for (uint32_t first = 0; first < TURNS; first++) {
		uint32_t canary = 0;

		for (uint32_t i = 0; i < 20; i++)
			canary += turns[(first + i) % TURNS];
		assert_in_range(canary, 3, 7);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(random_services_get_their_shares),
	    cmocka_unit_test(weights_are_small_numbers_where_they_can_be),
	    cmocka_unit_test(turns_are_spread_over_the_round),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
