/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_PROCESS_H
#define FL_AGENT_METRICS_PROCESS_H
#include <stdio.h>

/* For struct metrics_source: the release, and the process as Prometheus' client libraries have it. */
void process_print(void *unused, FILE *page);
#endif
