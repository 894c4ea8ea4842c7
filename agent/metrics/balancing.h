/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_BALANCING_H
#define FL_AGENT_METRICS_BALANCING_H
/* The metrics on services' balancing options, and on their backends' weights and shares. */
#include <stdio.h>

#include "agent/mesh/server_list.h"

void balancing_metrics_print(FILE *page, const struct names *names, const struct server_list *servers);
#endif
