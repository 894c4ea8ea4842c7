// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/shares.h"

#include "lbtables/lb_limits.h"

/* Times a share and a weight, it stays below 2^64. */
#define MULTIPLE_MAX (UINT64_C(1) << 36)

static uint64_t common_divisor(uint64_t a, uint64_t b)
{
	while (b) {
		const uint64_t rest = a % b;

		a = b;
		b = rest;
	}
	return a;
}

/* What each unit of a group's weight is worth. False: no canary takes part. */
static bool find_factors(const uint64_t *totals, const uint16_t *shares, uint64_t *factors)
{
	uint64_t taken = 0, multiple = 1;

	for (int g = SHARES_MAIN + 1; g < SHARES_GROUPS_MAX; g++) {
		factors[g] = totals[g] ? shares[g] : 0;
		taken += factors[g];
	}
	factors[SHARES_MAIN] = taken < BALANCING_SHARE_ALL ? BALANCING_SHARE_ALL - taken : 0;
	for (int g = 0; g < SHARES_GROUPS_MAX; g++)
		if (totals[g] && multiple < MULTIPLE_MAX)
			multiple *= totals[g] / common_divisor(multiple, totals[g]);
	if (multiple > MULTIPLE_MAX)
		multiple = MULTIPLE_MAX;
	for (int g = 0; g < SHARES_GROUPS_MAX; g++)
		factors[g] *= totals[g] ? multiple / totals[g] : 0;
	return taken > 0;
}

void shares_weigh(struct share_member *members, size_t count, const uint16_t shares[SHARES_GROUPS_MAX])
{
	uint64_t totals[SHARES_GROUPS_MAX] = {0}, factors[SHARES_GROUPS_MAX], divisor = 0, heaviest = 0;
	const struct share_member *end = members + count;

	for (const struct share_member *m = members; m < end; m++)
		totals[m->group] += m->weight;
	if (!find_factors(totals, shares, factors)) {
		for (struct share_member *m = members; m < end; m++)
			m->weight = m->group == SHARES_MAIN ? m->weight : 0;
		return;
	}
	for (const struct share_member *m = members; m < end; m++) {
		const uint64_t exact = m->weight * factors[m->group];

		divisor = common_divisor(divisor, exact);
		heaviest = exact > heaviest ? exact : heaviest;
	}
	if (!divisor)
		return;
	if (heaviest / divisor > LB_WEIGHT_MAX)
		divisor = heaviest / LB_WEIGHT_MAX + 1;
	for (struct share_member *m = members; m < end; m++) {
		const uint64_t exact = m->weight * factors[m->group], rounded = (exact + divisor / 2) / divisor;

		m->weight = (uint16_t)(rounded ? rounded : exact != 0);
	}
}

uint32_t shares_count_turns(const struct share_member *members, size_t count, uint32_t turns_max)
{
	uint64_t total = 0, divisor = 0, weighted = 0;

	for (size_t i = 0; i < count; i++) {
		total += members[i].weight;
		weighted += members[i].weight != 0;
		divisor = common_divisor(divisor, members[i].weight);
	}
	if (weighted > turns_max)
		turns_max = (uint32_t)weighted;
	total = divisor ? total / divisor : 0;
	return total < turns_max ? (uint32_t)total : turns_max;
}

/* Consecutive turns are to lie the golden ratio apart in the order of dealing, which spreads any run of them evenly
 * (the three-distance theorem). So consecutive deals lie the inverse of that distance apart. */
static uint32_t spreading_step(uint32_t turn_count)
{
	uint64_t distance = (uint64_t)(turn_count * 0.618);
	uint32_t step = 1;

	while (common_divisor(distance, turn_count) != 1)
		distance++;
	while (step < turn_count && step * distance % turn_count != 1)
		step++;
	return step;
}

void shares_deal_turns(const struct share_member *members, size_t count, uint32_t *turns, uint32_t turn_count)
{
	uint64_t total = 0, reached = 0, weighted = 0, step;
	uint32_t dealt = 0;

	for (size_t i = 0; i < count; i++) {
		total += members[i].weight;
		weighted += members[i].weight != 0;
	}
	if (!total || !turn_count)
		return;
	step = turn_count == weighted ? 1 : spreading_step(turn_count);
	/* Rounding the running sum keeps each group within one turn of its share. */
	for (size_t i = 0; i < count; i++) {
		reached += members[i].weight;
		for (; dealt < (reached * turn_count + total / 2) / total; dealt++)
			turns[dealt * step % turn_count] = (uint32_t)i;
	}
}
