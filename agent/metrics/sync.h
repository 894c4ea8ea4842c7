/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_SYNC_H
#define FL_AGENT_METRICS_SYNC_H
#include <stdio.h>

/* The metrics of the copies of flows; nothing if the node makes none. Any thread. */
void sync_print(const char *pin_dir, FILE *page);
#endif
