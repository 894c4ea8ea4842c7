/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_OUTCOMES_H
#define FL_AGENT_METRICS_OUTCOMES_H
/* The families of lbtables/frontend/lb_outcome.h, the names of tasks, and the connections to virtual IPs. */
#include <stdio.h>

#include "agent/metrics/backend.h"
#include "agent/metrics/ledger.h"

void outcome_metrics_print(FILE *page, const struct backend *tasks, size_t count, bool has_histograms);
void task_info_print(FILE *page, const struct names *names);
void vip_metrics_print(FILE *page, const struct dp_view *view, const struct names *names, struct ledger *ledger);
#endif
