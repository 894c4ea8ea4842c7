/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_OUTCOME_MODEL_H
#define FL_TESTS_UNIT_LBTABLES_OUTCOME_MODEL_H
/* For the tests of lb_outcome.h: the counters of some CPUs for backend 1, and their sum. Include cmocka first. */
#include <string.h>

#include "lbtables/frontend/lb_outcome_types.h"

enum { OUTCOME_CPUS = 3, OUTCOME_IDS = 16 };

static struct lb_outcome_counters by_cpu[OUTCOME_CPUS][OUTCOME_IDS];
static struct lb_syn_times syn_times;

static inline void outcomes_clear(void)
{
	memset(by_cpu, 0, sizeof(by_cpu));
	memset(&syn_times, 0, sizeof(syn_times));
}

/* Of all backends. */
static inline struct lb_outcomes outcomes_at(uint32_t epoch)
{
	struct lb_outcomes sum = {0};

	for (int cpu = 0; cpu < OUTCOME_CPUS; cpu++)
		for (int id = 0; id < OUTCOME_IDS; id++)
			lb_outcomes_add(&sum, &by_cpu[cpu][id], epoch);
	return sum;
}

static inline uint64_t outcomes_timed(const struct lb_outcomes *o)
{
	uint64_t count = 0;

	for (int i = 0; i < LB_ANSWER_BUCKETS; i++)
		count += o->answer_times[i];
	return count;
}

#define assert_outcomes_equal(got, want)                               \
	do {                                                           \
		const struct lb_outcomes got_ = (got), want_ = (want); \
		assert_int_equal(got_.attempts, want_.attempts);       \
		assert_int_equal(got_.answered, want_.answered);       \
		assert_int_equal(got_.refused, want_.refused);         \
		assert_int_equal(got_.unanswered, want_.unanswered);   \
		assert_int_equal(got_.completed, want_.completed);     \
		assert_int_equal(got_.resets, want_.resets);           \
	} while (0)
#define assert_outcomes(epoch, ...) assert_outcomes_equal(outcomes_at(epoch), ((struct lb_outcomes){__VA_ARGS__}))
#endif
