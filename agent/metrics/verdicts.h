/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_VERDICTS_H
#define FL_AGENT_METRICS_VERDICTS_H
/* The counters of `fairlead counters`, and on a node with IPv6 their IPv6 share. */
#include <stdio.h>

#include "dataplane/dataplane.h"

void verdict_metrics_print(FILE *page, const struct dp_view *view);
#endif
