/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_LOG_H
#define FL_AGENT_DAEMON_LOG_H
/*
 * The daemon's log: lines to standard error, with the priorities that journald reads where it does
 * (sd-daemon(3)), with time and level where a person does.
 */
#include "agent/daemon/settings.h"

void said_open(enum log_level least);
__attribute__((format(printf, 2, 3))) void say(enum log_level level, const char *format, ...);
/* For the parts' own callbacks: information. */
void said_line(void *context, const char *line);
#endif
