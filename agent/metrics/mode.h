/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_MODE_H
#define FL_AGENT_METRICS_MODE_H
/* The metrics on the hook that really decides, and on the self-test. */
#include <stdio.h>

#include "dataplane/dataplane.h"

void mode_metrics_print(FILE *page, const struct dp_view *view);
/* Also without a data plane, which a refusal may have prevented. */
void mode_metrics_print_refusals(FILE *page, const char *pin_dir);
#endif
