/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_LOG_H
#define FL_AGENT_DAEMON_LOG_H
/* fairleadd's way to the log (control/base/log.h). */
#include "agent/daemon/settings.h"

void said_open(enum log_level least);
__attribute__((format(printf, 2, 3))) void say(enum log_level level, const char *format, ...);
/* For the parts' own callbacks. */
void said_line(void *context, const char *line);
#endif
