// SPDX-License-Identifier: BSD-2-Clause
/* Seeded loads in simulated time, with lost reports and new leaders. FL_SEED picks other ones. */
#include "control/orchestrator/autoscale.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { HISTORIES = 300, PHASES = 8, PERIODS_MAX = 8000, MEAN_PERIODS = 6, STEP_PERIODS = 3, STEADY_PERIODS = 200 };
enum shape { STEP, RAMP, WAVE, NOISE, SHAPES };

static struct world {
	struct autoscale_history history;
	struct scale_rule rule;
	int metric, period, led_since;
	uint32_t replicas[PERIODS_MAX];
	double needs[PERIODS_MAX]; /* the true load, in tasks */
	char reason[AUTOSCALE_REASON_SIZE];
} w;

static bool chance(double percent)
{
	return 100 * drand48() < percent;
}

/* What must hold of every decision. */
static void judge(const struct autoscale_report *report, uint32_t next)
{
	const int down_periods = (int)w.rule.down_after_s * 1000 / AUTOSCALE_PERIOD_MS;
	const uint32_t earlier = w.replicas[MAX(w.led_since, w.period - STEP_PERIODS + 1)];
	double peak = 0;

	assert_in_range(next, w.rule.min, w.rule.max);
	for (int i = MAX(0, w.period - MEAN_PERIODS); i <= w.period; i++)
		peak = MAX(peak, w.needs[i]);
	if (next > report->replicas) {
		assert_false(report->awaits_node);
		assert_true(next <= MAX(2 * earlier, earlier + 4) && next <= ceil(peak));
	} else if (next < report->replicas) {
		assert_true(report->is_complete && !report->is_updating && w.period - w.led_since >= down_periods);
		assert_true(2 * next >= earlier);
		for (int end = MAX(w.period - down_periods, w.led_since + MEAN_PERIODS); end <= w.period; end++) {
			double least = w.replicas[end];

			for (int i = 0; i < MEAN_PERIODS; i++)
				least = MIN(least, w.needs[end - i]);
			assert_true(next >= least);
		}
	}
}

/* trouble: in percent of the periods. */
static uint32_t step(double need, double trouble)
{
	struct autoscale_report report = {.at_ms = (uint64_t)(w.period + 1) * AUTOSCALE_PERIOD_MS,
					  .replicas = w.replicas[w.period],
					  .is_complete = !chance(trouble),
					  .is_updating = chance(trouble),
					  .awaits_node = chance(trouble)};
	uint32_t next;

	if (chance(trouble / 20)) {
		memset(&w.history, 0, sizeof(w.history));
		w.led_since = w.period;
	}
	w.needs[w.period] = need;
	report.totals[w.metric] = need * w.rule.targets[w.metric] * (report.is_complete ? 1 : drand48());
	next = autoscale_decide(&w.history, &w.rule, report, w.reason);
	judge(&report, next);
	assert_true(++w.period < PERIODS_MAX);
	return w.replicas[w.period] = next;
}

static void play_phase(void)
{
	const double from = w.needs[MAX(0, w.period - 1)], to = 1.3 * w.rule.max * drand48();
	const enum shape shape = (enum shape)(lrand48() % SHAPES);
	const int length = 10 + (int)(lrand48() % 150);
	uint32_t replicas;

	for (int i = 0; i < length; i++)
		step(shape == STEP   ? to
		     : shape == RAMP ? from + (to - from) * i / length
				     : to * (shape == WAVE ? 1 + sin(i * 20.0 / length) : 2 * drand48()),
		     20);
	/* The mean, then a doubling or a halving every three periods. Only the way down waits. */
	for (int i = 0; i < MEAN_PERIODS + STEP_PERIODS * log2(w.rule.max); i++)
		step(to, 0);
	assert_true(w.replicas[w.period] >= MIN(w.rule.max, to / 1.1));
	for (uint32_t i = 0; i < w.rule.down_after_s * 1000 / AUTOSCALE_PERIOD_MS; i++)
		step(to, 0);
	replicas = w.replicas[w.period];
	assert_true(replicas <= MAX(w.rule.min, MAX(ceil(to), to / 0.9)));
	for (int i = 0; i < STEADY_PERIODS; i++)
		assert_int_equal(step(to, 20), replicas);
	for (int i = 0; i < STEADY_PERIODS; i++)
		assert_int_equal(step(i < MEAN_PERIODS ? replicas : replicas * (0.91 + 0.18 * drand48()), 20), replicas);
}

static void replicas_follow_the_load(void **state)
{
	(void)state;
	srand48(strtol(getenv("FL_SEED") ?: "1", NULL, 10));
	for (int i = 0; i < HISTORIES; i++) {
		w = (struct world){.rule = {.min = 1 + (uint32_t)(lrand48() % 3),
					    .down_after_s = chance(50) ? SCALE_DOWN_AFTER_S : 5 * (uint32_t)(lrand48() % 20)},
				   .metric = i % SCALE_METRICS};
		w.rule.max = w.rule.min + (uint32_t)(lrand48() % (chance(50) ? 8 : 200));
		w.rule.targets[w.metric] = 0.25 * (double)(1 + lrand48() % 1000);
		w.replicas[0] = w.rule.min;
		for (int phase = 0; phase < PHASES; phase++)
			play_phase();
	}
}

static void the_busiest_target_gives_the_reason(void **state)
{
	struct autoscale_report report = {.totals = {660, 10, 1.5}, .replicas = 4, .is_complete = true};

	(void)state;
	w = (struct world){.rule = {2, 20, SCALE_DOWN_AFTER_S, {100, 50, 0.5}}};
	for (int i = 0; i < MEAN_PERIODS; i++, report.at_ms += AUTOSCALE_PERIOD_MS)
		autoscale_decide(&w.history, &w.rule, report, w.reason);
	assert_string_equal(w.reason, "4 to 7, 660 connections for a target of 100");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(replicas_follow_the_load),
					   cmocka_unit_test(the_busiest_target_gives_the_reason)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
