/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_FLEET_H
#define FL_TESTS_UNIT_LBTABLES_FLEET_H
/* A service's backends, drawn at random, and their ring. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lbtables/rules/ring.h"

enum { CASES = 300, CHAIN_LENGTH = 200, BACKENDS_MAX = 300, SIZE_MAX_TESTED = 16411 };

static uint64_t random_state;

/* SplitMix64. */
static inline uint64_t random_after(uint64_t x)
{
	x += 0x9e3779b97f4a7c15;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

static inline uint64_t random_next(void)
{
	uint64_t before = random_state;

	random_state += 0x9e3779b97f4a7c15;
	return random_after(before);
}

static inline uint32_t random_below(uint32_t bound)
{
	return (uint32_t)(random_next() % bound);
}

static inline void seed_random(const char *test)
{
	const char *seed = getenv("RING_SEED");
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	random_state = seed ? strtoull(seed, NULL, 0)
			    : (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
	print_message("%s: RING_SEED=%" PRIu64 "\n", test, random_state);
}

/* A service and its ring. */
struct fleet {
	struct ring_backend backends[BACKENDS_MAX];
	uint32_t count;
	uint32_t size;
	uint16_t owner[SIZE_MAX_TESTED];
};

static inline uint16_t random_weight(void)
{
	switch (random_below(8)) {
	case 0:
		return 0;
	case 1:
		return (uint16_t)(1 + random_below(LB_WEIGHT_MAX));
	case 2:
		return (uint16_t)(1 + random_below(10));
	default:
		return 100;
	}
}

static inline uint32_t random_size(void)
{
	static const uint32_t sizes[] = {1, 3, 61, 257, 1031, 4099, 16411};

	return sizes[random_below(sizeof(sizes) / sizeof(*sizes))];
}

static inline void fleet_fill(struct fleet *fleet, uint32_t count, uint32_t size)
{
	fleet->count = count;
	fleet->size = size;
	for (uint32_t i = 0; i < count; i++)
		fleet->backends[i] = (struct ring_backend){random_next(), random_weight()};
	fleet->backends[random_below(count)].weight = 100;
}

static inline void fleet_fill_equal(struct fleet *fleet, uint32_t count, uint32_t size)
{
	fleet_fill(fleet, count, size);
	for (uint32_t i = 0; i < count; i++)
		fleet->backends[i].weight = 100;
}

static inline void fleet_build(struct fleet *fleet)
{
	assert_int_equal(
	    ring_build(fleet->backends, fleet->count, fleet->size, NULL, 0, fleet->owner),
	    fleet->size);
}

static inline uint64_t total_weight(const struct fleet *fleet)
{
	uint64_t total = 0;

	for (uint32_t i = 0; i < fleet->count; i++)
		total += fleet->backends[i].weight;
	return total;
}

static inline void count_slots(const uint16_t *ring, uint32_t size, uint32_t *slots)
{
	memset(slots, 0, BACKENDS_MAX * sizeof(*slots));
	for (uint32_t s = 0; s < size; s++) {
		if (ring[s] != RING_NO_OWNER)
			slots[ring[s]]++;
	}
}

/* Each backend owns floor or ceil of its share, and none of weight 0 owns anything. */
static inline void assert_quotas(const struct fleet *fleet)
{
	uint64_t total = total_weight(fleet);
	uint32_t slots[BACKENDS_MAX];

	for (uint32_t s = 0; s < fleet->size; s++)
		assert_in_range(fleet->owner[s], 0, fleet->count - 1);
	count_slots(fleet->owner, fleet->size, slots);
	for (uint32_t i = 0; i < fleet->count; i++) {
		uint64_t share = (uint64_t)fleet->size * fleet->backends[i].weight;

		assert_in_range(slots[i], share / total, (share + total - 1) / total);
	}
}

/* The fewest slots that can move off listed backends: each may keep its floor, and as many as there
 * are slots left over may keep one more. Reckoned apart from ring_judge. */
static inline uint64_t fewest_moves(const struct fleet *fleet, const uint16_t *previous)
{
	uint64_t total = total_weight(fleet), over = 0, could_keep = 0, left = fleet->size;
	uint32_t slots[BACKENDS_MAX];

	count_slots(previous, fleet->size, slots);
	for (uint32_t i = 0; i < fleet->count; i++) {
		uint64_t share = (uint64_t)fleet->size * fleet->backends[i].weight;

		left -= share / total;
		if (slots[i] > share / total) {
			over += slots[i] - share / total;
			could_keep += share % total > 0;
		}
	}
	return over - (could_keep < left ? could_keep : left);
}

/* Checks the fleet's ring against the one before (same size and ordinals). */
static inline void assert_rebuilt(const struct fleet *fleet, const uint16_t *previous,
				  int64_t result)
{
	struct ring_quality quality;
	int64_t moved = 0;
	uint64_t moved_listed = 0;

	assert_quotas(fleet);
	for (uint32_t s = 0; s < fleet->size; s++) {
		moved += previous[s] != fleet->owner[s];
		moved_listed += previous[s] != RING_NO_OWNER && previous[s] != fleet->owner[s];
	}
	assert_int_equal(result, moved);
	assert_int_equal(moved_listed, fewest_moves(fleet, previous));
	quality = ring_judge(fleet->backends, fleet->count, fleet->size, previous, fleet->owner);
	assert_int_equal(quality.moved_extra, 0);
}

static inline void fleet_rebuild(struct fleet *fleet, const uint16_t *previous)
{
	int64_t moved = ring_build(fleet->backends, fleet->count, fleet->size, previous,
				   fleet->size, fleet->owner);

	assert_true(moved >= 0);
	assert_rebuilt(fleet, previous, moved);
}

/* Delists backend victim: the last takes its ordinal. previous gets the ring as ring_build wants
 * it. */
static inline void fleet_remove(struct fleet *fleet, uint32_t victim, uint16_t *previous)
{
	uint32_t last = --fleet->count;

	fleet->backends[victim] = fleet->backends[last];
	for (uint32_t s = 0; s < fleet->size; s++) {
		previous[s] = fleet->owner[s];
		if (fleet->owner[s] == victim)
			previous[s] = RING_NO_OWNER;
		else if (fleet->owner[s] == last)
			previous[s] = (uint16_t)victim;
	}
}

static inline void fleet_add(struct fleet *fleet, struct ring_backend backend, uint16_t *previous)
{
	fleet->backends[fleet->count++] = backend;
	memcpy(previous, fleet->owner, fleet->size * sizeof(*previous));
}

/* The same backends and ring listed in another order. */
static inline void fleet_shuffle(struct fleet *copy, const struct fleet *fleet)
{
	uint16_t to[BACKENDS_MAX];

	*copy = *fleet;
	for (uint32_t i = 0; i < fleet->count; i++)
		to[i] = (uint16_t)i;
	for (uint32_t i = fleet->count; i > 1; i--) {
		uint32_t j = random_below(i);
		uint16_t swap = to[i - 1];

		to[i - 1] = to[j];
		to[j] = swap;
	}
	for (uint32_t i = 0; i < fleet->count; i++)
		copy->backends[to[i]] = fleet->backends[i];
	for (uint32_t s = 0; s < fleet->size; s++) {
		if (fleet->owner[s] != RING_NO_OWNER)
			copy->owner[s] = to[fleet->owner[s]];
	}
}

static inline void assert_same_names(const struct fleet *a, const struct fleet *b)
{
	for (uint32_t s = 0; s < a->size; s++)
		assert_int_equal(a->backends[a->owner[s]].name, b->backends[b->owner[s]].name);
	assert_int_equal(ring_checksum(a->backends, a->owner, a->size),
			 ring_checksum(b->backends, b->owner, b->size));
}
#endif
