/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_ADDRESSES_H
#define FL_AGENT_METRICS_ADDRESSES_H
#include <stdio.h>

/* The metrics of this node's announced addresses; nothing if there are none. Any thread. */
void addresses_print(const char *pin_dir, FILE *page);
#endif
