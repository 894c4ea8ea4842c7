// SPDX-License-Identifier: BSD-2-Clause
#include "control/orchestrator/autoscale.h"

#include <stdio.h>
#include <sys/param.h>

/* From Kubernetes' HorizontalPodAutoscaler and Knative's autoscaler. */
enum { MEAN_MS = 30000, STEP_MS = 15000, STEP_UP_MIN = 4 };

#define CAPACITY(history) (sizeof((history)->reports) / sizeof((history)->reports[0]))

/* The report so many before the newest, if it lies in the window. Timers are not exact, hence half a period. */
static const struct autoscale_report *recent(const struct autoscale_history *h, uint64_t back, uint64_t window_ms)
{
	const struct autoscale_report *newest = &h->reports[(h->count - 1) % CAPACITY(h)];
	const struct autoscale_report *r;

	if (!back)
		return newest;
	if (back >= MIN(h->count, CAPACITY(h)))
		return NULL;
	r = &h->reports[(h->count - 1 - back) % CAPACITY(h)];
	if (newest->at_ms - r->at_ms + AUTOSCALE_PERIOD_MS / 2 >= window_ms)
		return NULL;
	return r;
}

/* `usual` if no report in the window is complete. */
static double mean_of_complete(const struct autoscale_history *h, int metric, double usual)
{
	const struct autoscale_report *r;
	uint32_t count = 0;
	double sum = 0;

	for (uint32_t i = 0; (r = recent(h, i, MEAN_MS)); i++) {
		if (!r->is_complete)
			continue;
		sum += r->totals[metric];
		count++;
	}
	return count ? sum / count : usual;
}

/* An incomplete report is a lower bound. A period without a report counts as `usual`, so that one peak moves no new leader. */
static double mean_of(const struct autoscale_history *h, int metric, double usual)
{
	const uint32_t periods = MEAN_MS / AUTOSCALE_PERIOD_MS;
	const double complete_mean = mean_of_complete(h, metric, usual);
	double sum = 0;

	for (uint32_t i = 0; i < periods; i++) {
		const struct autoscale_report *r = recent(h, i, MEAN_MS);

		if (!r)
			sum += usual;
		else if (r->is_complete)
			sum += r->totals[metric];
		else
			sum += MAX(r->totals[metric], complete_mean);
	}
	return sum / periods;
}

static uint32_t wish_for(double need, uint32_t replicas)
{
	const uint32_t whole = (uint32_t)MIN(need, SCALE_REPLICAS_MAX);
	const bool is_near = need >= replicas * (1 - SCALE_TOLERANCE) && need <= replicas * (1 + SCALE_TOLERANCE);

	if (is_near)
		return replicas;
	return need > whole ? whole + 1 : whole;
}

static uint32_t step_up(const struct autoscale_history *h, const struct autoscale_report *now)
{
	uint32_t fewest = now->replicas, allowed;
	const struct autoscale_report *r;

	if (now->awaits_node)
		return now->replicas;
	for (uint32_t i = 0; (r = recent(h, i, STEP_MS)); i++)
		fewest = MIN(fewest, r->replicas);
	allowed = fewest + MAX(fewest, STEP_UP_MIN);
	allowed = MAX(allowed, now->replicas);
	return MIN(now->wish, allowed);
}

static uint32_t step_down(const struct autoscale_history *h, const struct scale_rule *rule, const struct autoscale_report *now)
{
	const uint64_t down_after_ms = rule->down_after_s * UINT64_C(1000);
	const bool has_watched_enough = now->at_ms - h->began_ms >= down_after_ms;
	uint32_t most = now->replicas, kept;
	const struct autoscale_report *r;

	if (!now->is_complete || now->is_updating || !has_watched_enough)
		return now->replicas;
	for (uint32_t i = 0; (r = recent(h, i, STEP_MS)); i++)
		most = MAX(most, r->replicas);
	kept = (most + 1) / 2;
	for (uint32_t i = 0; (r = recent(h, i, down_after_ms + AUTOSCALE_PERIOD_MS)); i++)
		kept = MAX(kept, r->wish);
	return MIN(now->replicas, kept);
}

uint32_t autoscale_decide(struct autoscale_history *h, const struct scale_rule *rule, struct autoscale_report report,
			  char reason[AUTOSCALE_REASON_SIZE])
{
	static const char *const units[SCALE_METRICS] = {"connections", "new connections a second", "cores"};
	struct autoscale_report *now = &h->reports[h->count % CAPACITY(h)];
	double need = -1;
	uint32_t replicas;
	int busiest = 0;

	*now = report;
	if (!h->count)
		h->began_ms = report.at_ms;
	h->count++;
	for (int m = 0; m < SCALE_METRICS; m++) {
		const double target = rule->targets[m];
		double own;

		if (target <= 0)
			continue;
		own = mean_of(h, m, target * report.replicas) / target;
		if (own > need) {
			need = own;
			busiest = m;
		}
	}
	now->wish = wish_for(need, report.replicas);
	if (now->wish > now->replicas)
		replicas = step_up(h, now);
	else
		replicas = step_down(h, rule, now);
	replicas = MIN(rule->max, MAX(rule->min, replicas));
	snprintf(reason, AUTOSCALE_REASON_SIZE, "%u to %u, %.*f %s for a target of %g", report.replicas, replicas,
		 busiest == SCALE_CPU ? 2 : 0, need * rule->targets[busiest], units[busiest], rule->targets[busiest]);
	return replicas;
}
