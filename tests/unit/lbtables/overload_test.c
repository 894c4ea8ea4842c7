// SPDX-License-Identifier: BSD-2-Clause
/* The throttling of overloaded servers, in random histories of one service whose servers are models of accept queues. */
#include "lbtables/rules/outlier.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>
#include <time.h>

enum { SERVERS_MAX = 6, STEP_MS = 10, LOOK_MS = 100, PER_S = 1000 / STEP_MS, LENGTH_S = 300, HISTORIES = 40 };
enum { ROUND_TRIP_STEPS_MAX = 90, AMPLE = 1000 * 1000 };

struct server {
	uint32_t capacity; /* accepted connections a second */
	uint32_t backlog, round_trip_steps;
	bool drops_probes;
	uint32_t queued, credit;
	uint64_t accepted;
	uint32_t answers[ROUND_TRIP_STEPS_MAX]; /* by the step in which they arrive */

	struct outlier rule;
	struct outlier_counts counts;
	int64_t probe_began_ms, probe_ends_ms; /* 0: none runs */
	enum outlier_result probe_result;
};

struct history {
	unsigned int seed;
	struct outlier_policy policy;
	struct server at[SERVERS_MAX];
	size_t count;
	uint32_t rate, forged; /* SYNs a second; the servers ignore the forged ones */
	bool surges;
	int64_t now_ms;
	uint64_t clients, dropped, accepted, ejections, throttled_steps;
};

static const struct outlier_policy DEFAULT = {
    .after = OUTLIER_DEFAULT_AFTER, .base_ms = OUTLIER_DEFAULT_PAUSE_MS, .is_default = true, .finds_overload = true};
static const struct outlier_policy WITH_OPTION = {.after = 3, .base_ms = 5000, .finds_overload = true};

static uint32_t below(struct history *h, uint32_t limit)
{
	return (uint32_t)rand_r(&h->seed) % limit;
}

static uint32_t *answers_in(const struct history *h, struct server *s, uint32_t steps)
{
	return &s->answers[(h->now_ms / STEP_MS + steps) % ROUND_TRIP_STEPS_MAX];
}

/* Returns the share of this step's SYNs that found room, in per cent. */
static uint32_t serve(struct history *h, struct server *s, uint32_t clients)
{
	uint32_t accepted, admitted;

	s->credit += s->capacity;
	accepted = s->credit / PER_S < s->queued + clients ? s->credit / PER_S : s->queued + clients;
	s->credit %= PER_S;
	admitted = s->backlog + accepted - s->queued < clients ? s->backlog + accepted - s->queued : clients;
	s->queued = s->queued + admitted - accepted;
	*answers_in(h, s, s->round_trip_steps) += admitted;
	s->counts.attempts += clients;
	s->counts.answered += *answers_in(h, s, 0);
	*answers_in(h, s, 0) = 0;
	h->clients += clients;
	h->dropped += clients - admitted;
	h->accepted += accepted;
	s->accepted += accepted;
	if (!clients)
		return s->queued < s->backlog ? 100 : 0;
	return 100 * admitted / clients;
}

static void probe(struct history *h, struct server *s, uint32_t room_percent, bool looks)
{
	const uint32_t timeout_ms = outlier_probe_ms(&s->rule, h->policy);
	const uint32_t round_trip_ms = s->round_trip_steps * STEP_MS;

	if (!timeout_ms) {
		s->probe_ends_ms = 0;
		return;
	}
	if (!s->probe_ends_ms && looks) {
		const bool passes = !s->drops_probes && below(h, 100) < room_percent && round_trip_ms <= timeout_ms;

		s->probe_result = passes ? OUTLIER_ACCEPTS : OUTLIER_IGNORES;
		s->probe_began_ms = h->now_ms;
		s->probe_ends_ms = h->now_ms + (passes ? round_trip_ms : timeout_ms);
	}
	if (!s->probe_ends_ms || h->now_ms < s->probe_ends_ms)
		return;
	s->probe_ends_ms = 0;
	if (s->probe_result == OUTLIER_ACCEPTS && h->now_ms - s->probe_began_ms <= OVERLOAD_PATIENCE_MS)
		s->rule.overload.is_near = true;
	outlier_probed(&s->rule, h->policy, s->probe_result, h->now_ms);
}

/* As the watcher does, but the last server always stays. */
static void decide(struct history *h)
{
	size_t unfit = 0, left = h->count;

	for (struct server *s = h->at; s < h->at + h->count; s++)
		unfit += outlier_fails(&s->rule) || overload_is_strained(&s->rule.overload, h->now_ms);
	for (struct server *s = h->at; s < h->at + h->count; s++) {
		const bool is_ejected = outlier_fails(&s->rule) && left > 1;

		s->rule.overload.is_spare = overload_can_spare(unfit, h->count);
		h->throttled_steps += overload_step(&s->rule.overload) < RAMP_STEPS;
		h->ejections += is_ejected && !s->rule.ejected;
		s->rule.ejected = is_ejected;
		left -= is_ejected;
	}
}

static void step(struct history *h)
{
	const bool looks = h->now_ms % LOOK_MS == 0;
	const uint32_t rate = h->surges && h->now_ms / 7000 % 2 ? 10 * h->rate : h->rate;
	uint32_t clients[SERVERS_MAX] = {0};

	for (uint32_t i = 0; i < rate / PER_S; i++) {
		size_t picked = below(h, (uint32_t)h->count);

		while (h->at[picked].rule.ejected || below(h, RAMP_STEPS) >= overload_step(&h->at[picked].rule.overload))
			picked = below(h, (uint32_t)h->count);
		clients[picked]++;
	}
	h->at[0].counts.attempts += h->forged / PER_S;
	for (size_t i = 0; i < h->count; i++) {
		struct server *s = &h->at[i];
		const uint32_t room_percent = serve(h, s, clients[i]);

		if (looks) {
			outlier_observe(&s->rule, h->policy, s->counts, h->now_ms);
			s->counts = (struct outlier_counts){.has_data = true};
		}
		probe(h, s, room_percent, looks);
	}
	decide(h);
	h->now_ms += STEP_MS;
}

static void play(struct history *h, uint32_t seconds)
{
	h->clients = h->dropped = h->accepted = h->ejections = h->throttled_steps = 0;
	for (uint32_t i = 0; i < seconds * PER_S; i++)
		step(h);
}

/* All servers are near and have room, with 500 clients a second each. */
static struct history healthy(unsigned int seed)
{
	static const uint32_t backlogs[] = {16, 128, 511, 4096};
	struct history h = {.seed = seed, .now_ms = LOOK_MS};

	h.policy = below(&h, 4) ? DEFAULT : WITH_OPTION;
	h.count = 2 + below(&h, SERVERS_MAX - 1);
	h.rate = 500 * (uint32_t)h.count;
	for (struct server *s = h.at; s < h.at + h.count; s++)
		*s = (struct server){.capacity = AMPLE, .backlog = backlogs[below(&h, 4)], .round_trip_steps = below(&h, 10)};
	return h;
}

static void each_history(void (*check)(struct history *h))
{
	const char *given = getenv("FL_SEED");
	const unsigned int seed = given ? (unsigned int)strtoul(given, NULL, 10) : (unsigned int)time(NULL);

	print_message("FL_SEED=%u\n", seed);
	for (unsigned int i = 0; i < HISTORIES; i++) {
		struct history h = healthy(seed + i * 7919);

		check(&h);
	}
}

static void check_slow_minority(struct history *h)
{
	const size_t slow = 1 + below(h, (uint32_t)h->count / 2);
	struct history control;

	for (size_t i = 0; i < slow; i++)
		h->at[i].capacity = 1 + below(h, below(h, 2) ? 10 : 250);
	control = *h;
	play(h, LENGTH_S);
	for (uint32_t i = 0; i < LENGTH_S * PER_S; i++)
		for (size_t j = 0; j < slow; j++)
			serve(&control, &control.at[j], control.rate / PER_S / (uint32_t)control.count);
	assert_in_range(h->dropped, 0, control.dropped / 2);

	for (size_t i = 0; i < slow; i++)
		h->at[i].capacity = AMPLE;
	play(h, 10 + (h->policy.is_default ? 0 : OUTLIER_LEVEL_MAX * h->policy.base_ms / 1000));
	for (size_t i = 0; i < slow; i++) {
		assert_false(h->at[i].rule.ejected);
		assert_int_equal(overload_step(&h->at[i].rule.overload), RAMP_STEPS);
	}
}

static void slow_servers_drop_few_clients_and_return_when_they_are_fast(void **state)
{
	(void)state;
	each_history(check_slow_minority);
}

static void check_overloaded_farm(struct history *h)
{
	const uint32_t capacity = 100 + below(h, 400);

	for (size_t i = 0; i < h->count; i++)
		h->at[i].capacity = capacity;
	play(h, LENGTH_S);
	assert_in_range(100 * h->accepted / (capacity * h->count * LENGTH_S), 95, 100);
}

static void an_overloaded_farm_keeps_its_throughput(void **state)
{
	(void)state;
	each_history(check_overloaded_farm);
}

static void check_healthy_farm(struct history *h)
{
	h->forged = below(h, 2) ? below(h, AMPLE) : 0;
	h->surges = below(h, 2);
	h->policy.doubts_probes = below(h, 2);
	for (size_t i = 0; i < h->count; i++) {
		h->at[i].round_trip_steps = below(h, ROUND_TRIP_STEPS_MAX);
		h->at[i].drops_probes = h->policy.doubts_probes && below(h, 2);
		for (size_t j = 0; j < h->at[i].round_trip_steps; j++) /* of earlier clients */
			*answers_in(h, &h->at[i], (uint32_t)j) = 1;
	}
	play(h, LENGTH_S / 10);
	assert_int_equal(h->ejections, 0);
	assert_int_equal(h->throttled_steps, 0);
}

static void no_flood_surge_distance_or_firewall_throttles_a_server_that_keeps_up(void **state)
{
	(void)state;
	each_history(check_healthy_farm);
}

/* The others may queue their clients without a sign, so they must get no more than the slow one drops. */
static void check_slow_server_works(struct history *h)
{
	h->at[0].capacity = 100 + below(h, 300);
	play(h, LENGTH_S);
	assert_in_range(100 * h->at[0].accepted / h->at[0].capacity / LENGTH_S, 85, 100);
}

static void a_throttled_server_keeps_its_throughput(void **state)
{
	(void)state;
	each_history(check_slow_server_works);
}

static void check_pauses(struct history *h)
{
	h->policy = DEFAULT;
	h->at[0].backlog = 16;
	for (int i = 0; i < 10; i++) {
		h->at[0].capacity = 0;
		play(h, 2);
		assert_true(h->at[0].rule.ejected);
		h->at[0].capacity = AMPLE;
		play(h, 5 + below(h, 20));
		assert_int_equal(h->throttled_steps, 0);
	}
}

static void a_server_that_pauses_returns_with_its_full_weight(void **state)
{
	(void)state;
	each_history(check_pauses);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(slow_servers_drop_few_clients_and_return_when_they_are_fast),
	    cmocka_unit_test(an_overloaded_farm_keeps_its_throughput),
	    cmocka_unit_test(no_flood_surge_distance_or_firewall_throttles_a_server_that_keeps_up),
	    cmocka_unit_test(a_throttled_server_keeps_its_throughput),
	    cmocka_unit_test(a_server_that_pauses_returns_with_its_full_weight),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
