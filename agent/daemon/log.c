/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "control/base/notify.h"

/* One for the process, as standard error is. */
static enum log_level least = LOG_INFO;
static bool journal;

void said_open(enum log_level level)
{
	least = level;
	journal = notify_has_journal();
	setlinebuf(stderr);
}

void say(enum log_level level, const char *format, ...)
{
	static const char *const names[] = {"debug", "info", "warn", "error"};
	static const int priorities[] = {7, 6, 4, 3};
	char line[1024], when[32] = "";
	va_list args;

	if (level < least)
		return;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (journal) {
		fprintf(stderr, "<%d>%s\n", priorities[level], line);
		return;
	}
	strftime(when, sizeof(when), "%FT%TZ", gmtime(&(time_t){time(NULL)}));
	fprintf(stderr, "%s %-5s %s\n", when, names[level], line);
}

void said_line(void *context, const char *line)
{
	(void)context;
	say(LOG_INFO, "%s", line);
}
