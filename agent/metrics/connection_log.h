/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_CONNECTION_LOG_H
#define FL_AGENT_METRICS_CONNECTION_LOG_H
/* The metrics of the connection log. A node without one prints none. */
#include <stdio.h>

void connection_log_print(const char *pin_dir, FILE *page);
#endif
