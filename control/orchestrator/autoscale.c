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
	const struct autoscale_report *newest = &h->reports[(h->count - 1) % CAPACITY(h)],
				      *r = &h->reports[(h->count - 1 - back) % CAPACITY(h)];

	return !back || (back < MIN(h->count, CAPACITY(h)) && newest->at_ms - r->at_ms + AUTOSCALE_PERIOD_MS / 2 < window_ms)
		   ? r
		   : NULL;
}

/* An incomplete report is a lower bound. A period without a report counts as `usual`, so that one peak moves no new leader. */
static double mean_of(const struct autoscale_history *h, int metric, double usual)
{
	double sum = 0, complete_sum = 0;
	uint32_t complete = 0, periods = MEAN_MS / AUTOSCALE_PERIOD_MS;
	const struct autoscale_report *r;

	for (uint32_t i = 0; (r = recent(h, i, MEAN_MS)); i++) {
		complete_sum += r->is_complete ? r->totals[metric] : 0;
		complete += r->is_complete;
	}
	for (uint32_t i = 0; i < periods; i++) {
		r = recent(h, i, MEAN_MS);
		sum += !r               ? usual
		       : r->is_complete ? r->totals[metric]
					: MAX(r->totals[metric], complete ? complete_sum / complete : usual);
	}
	return sum / periods;
}

static uint32_t wish_for(double need, uint32_t replicas)
{
	const uint32_t whole = (uint32_t)MIN(need, SCALE_REPLICAS_MAX);

	return need >= replicas * (1 - SCALE_TOLERANCE) && need <= replicas * (1 + SCALE_TOLERANCE) ? replicas
												    : whole + (need > whole);
}

static uint32_t limit_step(const struct autoscale_history *h, const struct scale_rule *rule, const struct autoscale_report *now)
{
	const uint64_t down_after_ms = rule->down_after_s * UINT64_C(1000);
	uint32_t fewest = now->replicas, most = now->replicas, highest = 0;
	const struct autoscale_report *r;

	for (uint32_t i = 0; (r = recent(h, i, STEP_MS)); i++) {
		fewest = MIN(fewest, r->replicas);
		most = MAX(most, r->replicas);
	}
	if (now->wish > now->replicas)
		return now->awaits_node ? now->replicas : MAX(now->replicas, MIN(now->wish, fewest + MAX(fewest, STEP_UP_MIN)));
	if (!now->is_complete || now->is_updating || now->at_ms - h->began_ms < down_after_ms)
		return now->replicas;
	for (uint32_t i = 0; (r = recent(h, i, down_after_ms + AUTOSCALE_PERIOD_MS)); i++)
		highest = MAX(highest, r->wish);
	return MIN(now->replicas, MAX(highest, (most + 1) / 2));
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
	if (!h->count++)
		h->began_ms = report.at_ms;
	for (int m = 0; m < SCALE_METRICS; m++) {
		const double own = rule->targets[m] > 0 ? mean_of(h, m, rule->targets[m] * report.replicas) / rule->targets[m] : -1;

		busiest = own > need ? m : busiest;
		need = MAX(need, own);
	}
	now->wish = wish_for(need, report.replicas);
	replicas = limit_step(h, rule, now);
	replicas = MIN(rule->max, MAX(rule->min, replicas));
	snprintf(reason, AUTOSCALE_REASON_SIZE, "%u to %u, %.*f %s for a target of %g", report.replicas, replicas,
		 busiest == SCALE_CPU ? 2 : 0, need * rule->targets[busiest], units[busiest], rule->targets[busiest]);
	return replicas;
}
