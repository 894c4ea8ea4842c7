/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/log.h"

#include <stdarg.h>
#include <stdio.h>

#include "control/base/log.h"
#include "dataplane/log.h"

static const enum log_severity severities[] = {
    [LOG_DEBUG] = SEVERITY_DEBUG, [LOG_INFO] = SEVERITY_INFO, [LOG_WARN] = SEVERITY_WARNING, [LOG_ERROR] = SEVERITY_ERROR};

void said_open(enum log_level least)
{
	log_open(severities[least]);
	dp_log_set_default(log_take_line);
}

void say(enum log_level level, const char *format, ...)
{
	char line[LOG_TEXT_SIZE];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	log_write(severities[level], line);
}

void said_line(void *context, const char *line)
{
	log_take_line(context, line);
}
