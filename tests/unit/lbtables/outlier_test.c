// SPDX-License-Identifier: BSD-2-Clause
/* The ejection rule in random histories of one service, against the promises of docs/balancing.md. */
#include "lbtables/rules/outlier.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>
#include <time.h>

enum { BACKENDS_MAX = 7, STEP_MS = 100, STEPS = 6000, HISTORIES = 60, PER_STEP = 4 };
/* From a backend's death to its mark, while clients ask it. */
enum { DETECTION_MS = OUTLIER_REST_MS + OUTLIER_PATIENCE_MS + OUTLIER_PROBE_MS + 4 * STEP_MS };

struct backend {
	struct outlier rule;
	enum outlier_result truth;
	int64_t truth_ms;       /* when it became so */
	int64_t probe_began_ms; /* 0: none runs */
	int64_t asked_ms;       /* since when clients have asked it in every step */
	/* The model: the level at the last verdict, when that was, and the end of the period. */
	int64_t level, verdict_ms, until_ms;
};

struct history {
	unsigned int seed;
	struct outlier_policy policy;
	struct backend at[BACKENDS_MAX];
	size_t count;
	int64_t now_ms;
	bool scan, flood, idle;
};

static const struct outlier_policy DEFAULT = {
    .after = OUTLIER_DEFAULT_AFTER, .base_ms = OUTLIER_DEFAULT_PAUSE_MS, .is_default = true};

static size_t ejections, capped, at_bound, decayed; /* of all histories: the test must have met each */

static uint32_t below(struct history *h, uint32_t limit)
{
	return (uint32_t)rand_r(&h->seed) % limit;
}

/* A scan adds refusals, a flood SYNs of which most stay unanswered. Both come without any other client, too. */
static struct outlier_counts traffic(struct history *h, struct backend *b)
{
	struct outlier_counts counts = {0};
	const uint64_t clients = h->idle ? 0 : PER_STEP, scans = h->scan ? below(h, 500) : 0, flood = h->flood ? below(h, 9999) : 0;

	if (!clients || b->rule.ejected)
		b->asked_ms = h->now_ms;
	if (b->rule.ejected)
		return counts;
	counts.attempts = clients + scans + flood;
	counts.answered = b->truth == OUTLIER_ACCEPTS ? clients : 0;
	counts.stranded = b->truth == OUTLIER_REFUSES || h->policy.is_default ? 0 : flood;
	counts.refused = b->truth == OUTLIER_REFUSES ? counts.attempts : b->truth == OUTLIER_ACCEPTS ? scans : 0;
	return counts;
}

static void model_failed_probe(struct history *h, struct backend *b, bool failed_before)
{
	const int64_t decay = failed_before ? 0 : (h->now_ms - b->verdict_ms) / ((int64_t)h->policy.base_ms * OUTLIER_LEVEL_MAX);

	decayed += decay && b->level;
	b->level = (b->level > decay ? b->level - decay : 0) + 1;
	at_bound += b->level > OUTLIER_LEVEL_MAX;
	b->level = b->level > OUTLIER_LEVEL_MAX ? OUTLIER_LEVEL_MAX : b->level;
	if (h->policy.is_default)
		b->level = 1;
	b->until_ms = h->now_ms + b->level * h->policy.base_ms;
	assert_int_equal(b->rule.until_ms, b->until_ms);
	assert_int_equal(b->rule.cause, b->truth);
}

static void step_backend(struct history *h, struct backend *b)
{
	const bool failed = outlier_fails(&b->rule);
	uint32_t timeout_ms;

	outlier_observe(&b->rule, h->policy, traffic(h, b), h->now_ms);
	timeout_ms = outlier_probe_ms(&b->rule, h->policy);
	b->probe_began_ms = !timeout_ms ? 0 : b->probe_began_ms ? b->probe_began_ms : h->now_ms;
	if (timeout_ms && (b->truth != OUTLIER_IGNORES || h->now_ms - b->probe_began_ms >= timeout_ms)) {
		b->probe_began_ms = 0;
		outlier_probed(&b->rule, h->policy, b->truth, h->now_ms);
		if (b->truth)
			model_failed_probe(h, b, failed);
	}
	if (failed && !outlier_fails(&b->rule)) {
		assert_int_equal(b->truth, OUTLIER_ACCEPTS);
		assert_true(!b->rule.ejected || h->now_ms >= b->until_ms);
		b->verdict_ms = h->now_ms;
	}
	if (!failed && outlier_fails(&b->rule))
		assert_int_not_equal(b->truth, OUTLIER_ACCEPTS);
	if (b->truth && h->now_ms - (b->truth_ms > b->asked_ms ? b->truth_ms : b->asked_ms) > DETECTION_MS)
		assert_true(outlier_fails(&b->rule));
	if (!b->truth && h->now_ms >= b->until_ms)
		assert_false(outlier_fails(&b->rule));
}

static void grant(struct history *h)
{
	static const char *const names[BACKENDS_MAX] = {"a", "b", "c", "d", "e", "f", "g"};
	struct outlier_claim claims[BACKENDS_MAX];
	size_t count = 0, granted;

	for (size_t i = 0; i < h->count; i++) {
		h->at[i].rule.ejected &= outlier_fails(&h->at[i].rule);
		if (outlier_fails(&h->at[i].rule))
			claims[count++] = (struct outlier_claim){h->at[i].rule.since_ms, names[i], &h->at[i].rule};
	}
	granted = outlier_grant(claims, count, h->count);
	assert_true(2 * granted <= h->count);
	assert_true(granted == count || 2 * (granted + 1) > h->count);
	capped += granted < count;
	for (size_t i = 0; i < count; i++) {
		struct outlier *rule = claims[i].backend;

		assert_true(i < granted || !rule->ejected); /* a later failure takes no earlier one's place */
		ejections += i < granted && !rule->ejected;
		rule->ejected = i < granted;
	}
}

static void play(unsigned int seed)
{
	struct history h = {.seed = seed, .now_ms = STEP_MS};

	h.policy = (struct outlier_policy){.after = 1 + below(&h, 2 * PER_STEP), .base_ms = 1000 * (1 + below(&h, 3))};
	if (!below(&h, 3))
		h.policy = DEFAULT;
	h.count = 1 + below(&h, BACKENDS_MAX);
	for (int step = 0; step < STEPS; step++, h.now_ms += STEP_MS) {
		struct backend *b = &h.at[below(&h, (uint32_t)h.count)];

		if (!below(&h, 100)) {
			b->truth = below(&h, 2) ? OUTLIER_ACCEPTS : below(&h, 2) ? OUTLIER_REFUSES : OUTLIER_IGNORES;
			b->truth_ms = h.now_ms;
		}
		h.scan ^= !below(&h, 100);
		h.flood ^= !below(&h, 100);
		h.idle ^= !below(&h, 100);
		for (size_t i = 0; i < h.count; i++)
			step_backend(&h, &h.at[i]);
		if (h.policy.is_default && b->rule.state == OUTLIER_WELL && !below(&h, 20))
			b->rule.is_in_doubt = true;
		grant(&h);
	}
}

static void random_histories_keep_the_promises(void **state)
{
	const char *given = getenv("FL_SEED");
	const unsigned int seed = given ? (unsigned int)strtoul(given, NULL, 10) : (unsigned int)time(NULL);

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	for (unsigned int i = 0; i < HISTORIES; i++)
		play(seed + i * 7919);
	assert_true(ejections && capped && at_bound && decayed);
}

static void an_answer_ends_a_run_of_failures(void **state)
{
	const struct outlier_policy policy = {.after = 3, .base_ms = 5000};
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 2, .refused = 2}, 100);
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 9, .answered = 1, .refused = 8}, 200);
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 2, .refused = 2}, 300);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 1, .refused = 1}, 400);
	assert_int_equal(outlier_probe_ms(&o, policy), OUTLIER_PROBE_MS);
	outlier_probed(&o, policy, OUTLIER_ACCEPTS, 400);
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 9, .refused = 9}, 300 + OUTLIER_REST_MS);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
}

static void one_stranded_client_raises_a_suspicion(void **state)
{
	const struct outlier_policy policy = {.after = 10, .base_ms = 5000};
	const struct outlier_counts stranded = {.stranded = 1}, nothing = {0};
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 1, .answered = 1, .stranded = 1}, 100);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
	outlier_observe(&o, policy, stranded, 200);
	outlier_observe(&o, policy, nothing, 300);
	assert_int_equal(outlier_probe_ms(&o, policy), OUTLIER_PROBE_MS);
	outlier_probed(&o, policy, OUTLIER_ACCEPTS, 300);
	outlier_observe(&o, policy, nothing, 300 + OUTLIER_REST_MS);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
}

static void a_client_that_is_stranded_during_the_rest_counts_after_it(void **state)
{
	const struct outlier_policy policy = {.after = 10, .base_ms = 5000};
	const struct outlier_counts stranded = {.stranded = 1};
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, policy, stranded, 100);
	outlier_probed(&o, policy, OUTLIER_ACCEPTS, 100);
	outlier_observe(&o, policy, stranded, 200);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
	outlier_observe(&o, policy, (struct outlier_counts){0}, 100 + OUTLIER_REST_MS);
	assert_int_equal(outlier_probe_ms(&o, policy), OUTLIER_PROBE_MS);
}

static void without_the_option_counts_mark_a_backend(void **state)
{
	const struct outlier_policy none = {0};
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, none, (struct outlier_counts){.attempts = 5}, 2000);
	assert_false(outlier_fails(&o));
	outlier_observe(&o, none, (struct outlier_counts){0}, 4000);
	assert_int_equal(o.cause, OUTLIER_IGNORES);
	assert_int_equal(outlier_probe_ms(&o, none), 0);
	outlier_observe(&o, none, (struct outlier_counts){.attempts = 5, .answered = 5}, 6000);
	assert_true(outlier_fails(&o));
	outlier_observe(&o, none, (struct outlier_counts){0}, 4000 + OUTLIER_MARK_MIN_MS);
	assert_false(outlier_fails(&o));
	outlier_observe(&o, none, (struct outlier_counts){.attempts = 5, .refused = 5}, 20000);
	outlier_observe(&o, none, (struct outlier_counts){0}, 19000 + OUTLIER_MARK_MAX_MS);
	assert_true(outlier_fails(&o));
	outlier_observe(&o, none, (struct outlier_counts){0}, 20000 + OUTLIER_MARK_MAX_MS);
	assert_false(outlier_fails(&o));
}

static void connections_without_data_raise_a_suspicion(void **state)
{
	const struct outlier_counts mute = {.attempts = 3, .answered = 3, .completed = 3};
	const struct outlier_policy policy = {.after = 3, .base_ms = 5000};
	struct outlier o = {0};
	int64_t now_ms = 1;

	(void)state;
	outlier_observe(&o, policy, mute, now_ms);
	outlier_observe(&o, policy, (struct outlier_counts){.has_data = true}, now_ms += OUTLIER_MUTE_MS);
	outlier_observe(&o, policy, mute, now_ms += STEP_MS);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
	outlier_observe(&o, policy, mute, now_ms += OUTLIER_MUTE_MS);
	assert_true(o.may_hang && outlier_probe_ms(&o, policy));
	outlier_probed(&o, policy, OUTLIER_ACCEPTS, now_ms); /* a collector, which never answers */
	outlier_observe(&o, policy, mute, now_ms + STEP_MS);
	outlier_observe(&o, policy, mute, now_ms + OUTLIER_MUTE_REST_MS - STEP_MS);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
	outlier_observe(&o, policy, mute, now_ms += OUTLIER_MUTE_REST_MS);
	outlier_probed(&o, policy, OUTLIER_HANGS, now_ms);
	outlier_observe(&o, policy, mute, now_ms + policy.base_ms);
	assert_true(outlier_fails(&o) && o.may_hang && outlier_probe_ms(&o, policy));
}

static void by_default_one_refusal_is_probed_and_an_answer_ends_the_ejection(void **state)
{
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.attempts = 9, .answered = 8, .refused = 1}, 100);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), OUTLIER_PROBE_MS);
	outlier_probed(&o, DEFAULT, OUTLIER_REFUSES, 100);
	o.ejected = true;
	outlier_observe(&o, DEFAULT, (struct outlier_counts){0}, 100 + OUTLIER_DOUBT_MS);
	assert_true(outlier_fails(&o));
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.attempts = 1, .answered = 1}, 200 + OUTLIER_DOUBT_MS);
	assert_false(outlier_fails(&o));
}

static void by_default_clean_answers_end_the_rest(void **state)
{
	const struct outlier_counts mixed = {.attempts = 9, .answered = 8, .refused = 1};
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, DEFAULT, mixed, 100);
	outlier_probed(&o, DEFAULT, OUTLIER_ACCEPTS, 100);
	outlier_observe(&o, DEFAULT, mixed, 200);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), 0);
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.attempts = 9, .answered = 9}, 300);
	outlier_observe(&o, DEFAULT, mixed, 400);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), OUTLIER_PROBE_MS);
}

static void by_default_a_server_that_stops_just_after_a_probe_is_probed_again(void **state)
{
	const struct outlier_counts refusals = {.attempts = 9, .refused = 9};
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.retries = 1}, 100);
	outlier_probed(&o, DEFAULT, OUTLIER_ACCEPTS, 100);
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.attempts = 9, .answered = 3, .refused = 6}, 200);
	outlier_observe(&o, DEFAULT, refusals, 300);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), OUTLIER_PROBE_MS);
	outlier_probed(&o, DEFAULT, OUTLIER_ACCEPTS, 300); /* it was a scan */
	outlier_observe(&o, DEFAULT, refusals, 400);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), 0);
}

static void a_probe_that_takes_another_way_keeps_no_server_out_for_ever(void **state)
{
	struct outlier_policy policy = DEFAULT;
	struct outlier o = {0};

	(void)state;
	policy.doubts_probes = true;
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 1, .refused = 1}, 100);
	outlier_probed(&o, policy, OUTLIER_IGNORES, 100);
	outlier_observe(&o, policy, (struct outlier_counts){0}, OUTLIER_DOUBT_MS);
	outlier_probed(&o, policy, OUTLIER_IGNORES, OUTLIER_DOUBT_MS);
	assert_true(outlier_fails(&o));
	outlier_observe(&o, policy, (struct outlier_counts){0}, 100 + OUTLIER_DOUBT_MS);
	assert_false(outlier_fails(&o));
}

static void by_default_one_retry_is_probed(void **state)
{
	struct outlier o = {0};

	(void)state;
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.attempts = 2, .answered = 1, .retries = 1}, 100);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), 0);
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.retries = 1}, 200);
	outlier_observe(&o, DEFAULT, (struct outlier_counts){0}, 300);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), OUTLIER_PROBE_MS);
	outlier_probed(&o, DEFAULT, OUTLIER_ACCEPTS, 300);
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.retries = 1}, 400);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), 0);
}

static void bound_clients_do_not_wait_for_the_options_count(void **state)
{
	static const struct outlier_counts failures[] = {
	    {.attempts = 3, .answered = 1, .refused = 2},
	    {.attempts = 1, .retries = 1},
	};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof(failures) / sizeof(*failures); i++) {
		const struct outlier_policy policy = {.after = 10, .base_ms = 30000, .binds_clients = i % 2};
		struct outlier o = {0};

		outlier_observe(&o, policy, failures[i / 2], 100);
		assert_int_equal(outlier_probe_ms(&o, policy), policy.binds_clients ? OUTLIER_PROBE_MS : 0);
	}
}

/* Returns whether a server without clients fails by the probe that its doubt brings. */
static bool fails_in_doubt(bool doubts_probes, enum outlier_result result)
{
	struct outlier_policy policy = DEFAULT;
	struct outlier o = {.is_in_doubt = true};

	policy.doubts_probes = doubts_probes;
	outlier_observe(&o, policy, (struct outlier_counts){0}, 100);
	assert_int_equal(outlier_probe_ms(&o, policy), OUTLIER_PROBE_MS);
	outlier_probed(&o, policy, result, 100);
	if (outlier_fails(&o))
		return true;
	outlier_observe(&o, policy, (struct outlier_counts){0}, 200);
	assert_int_equal(outlier_probe_ms(&o, policy), 0);
	outlier_observe(&o, policy, (struct outlier_counts){.attempts = 1, .refused = 1}, 300);
	assert_int_equal(outlier_probe_ms(&o, policy), OUTLIER_PROBE_MS);
	return false;
}

static void an_answer_or_a_probe_ends_a_doubt(void **state)
{
	struct outlier o = {.is_in_doubt = true};

	(void)state;
	outlier_observe(&o, DEFAULT, (struct outlier_counts){.attempts = 1, .answered = 1}, 100);
	assert_int_equal(outlier_probe_ms(&o, DEFAULT), 0);
	assert_false(fails_in_doubt(false, OUTLIER_ACCEPTS));
	assert_true(fails_in_doubt(false, OUTLIER_REFUSES));
	assert_true(fails_in_doubt(false, OUTLIER_IGNORES));
	assert_true(fails_in_doubt(true, OUTLIER_REFUSES));
	assert_false(fails_in_doubt(true, OUTLIER_IGNORES));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(random_histories_keep_the_promises),
	    cmocka_unit_test(connections_without_data_raise_a_suspicion),
	    cmocka_unit_test(by_default_one_refusal_is_probed_and_an_answer_ends_the_ejection),
	    cmocka_unit_test(by_default_one_retry_is_probed),
	    cmocka_unit_test(bound_clients_do_not_wait_for_the_options_count),
	    cmocka_unit_test(an_answer_or_a_probe_ends_a_doubt),
	    cmocka_unit_test(by_default_clean_answers_end_the_rest),
	    cmocka_unit_test(by_default_a_server_that_stops_just_after_a_probe_is_probed_again),
	    cmocka_unit_test(a_probe_that_takes_another_way_keeps_no_server_out_for_ever),
	    cmocka_unit_test(an_answer_ends_a_run_of_failures),
	    cmocka_unit_test(one_stranded_client_raises_a_suspicion),
	    cmocka_unit_test(a_client_that_is_stranded_during_the_rest_counts_after_it),
	    cmocka_unit_test(without_the_option_counts_mark_a_backend),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
