/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_EVENTS_LINE_H
#define FL_LBTABLES_EVENTS_LINE_H
/* The lines of the connection log (docs/connection-log.md): one JSON object each, and a newline. */
#include "lbtables/events/report.h"

enum { LOG_LINE_SIZE = 768, LOG_NAME_MAX = 128 /* a longer name of a service is cut */ };

/* Both return the length, without a final zero. unix_ns: the time of the line. */
size_t log_line_of_flow(char line[LOG_LINE_SIZE], uint64_t unix_ns, const char *service, const struct flow_report *report);
size_t log_line_of_loss(char line[LOG_LINE_SIZE], uint64_t unix_ns, uint64_t events, uint64_t lines);
#endif
