/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_OUTLIERS_H
#define FL_AGENT_METRICS_OUTLIERS_H
/* This node's backends that have the option eject. */
#include <stdio.h>

#include "agent/mesh/names.h"
#include "agent/metrics/ledger.h"

void outlier_metrics_print(FILE *page, const struct names *names, const char *run_dir, struct ledger *ledger);
#endif
