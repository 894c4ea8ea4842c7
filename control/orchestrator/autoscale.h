/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ORCHESTRATOR_AUTOSCALE_H
#define FL_CONTROL_ORCHESTRATOR_AUTOSCALE_H
/* How many replicas a service should have, from its reports and the time. Pure. docs/autoscaling.md has the rules. */
#include "control/store/scale.h"

enum { AUTOSCALE_PERIOD_MS = 5000, AUTOSCALE_REASON_SIZE = 160 };

/* One period of one service. */
struct autoscale_report {
	uint64_t at_ms;
	double totals[SCALE_METRICS];
	uint32_t replicas;
	uint32_t wish;    /* autoscale_decide's */
	bool is_complete; /* the totals cover every running task and every caller's node */
	bool is_updating, awaits_node;
};

/* A leader's memory of one service. It begins as zeros. */
struct autoscale_history {
	struct autoscale_report reports[SCALE_DOWN_AFTER_S_MAX * 1000 / AUTOSCALE_PERIOD_MS + 2]; /* a ring */
	uint64_t count, began_ms;
};

/* Call it once a period. The reason is for a result that differs from report.replicas. */
uint32_t autoscale_decide(struct autoscale_history *history, const struct scale_rule *rule, struct autoscale_report report,
			  char reason[AUTOSCALE_REASON_SIZE]);
#endif
