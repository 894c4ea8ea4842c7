/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_RESOLVED_H
#define FL_AGENT_METRICS_RESOLVED_H
#include <stdio.h>

/* The names of servers. */
void resolved_print(const char *run_dir, FILE *page);
#endif
