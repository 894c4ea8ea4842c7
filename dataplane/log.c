// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/log.h"

#include <stdarg.h>
#include <stdio.h>

static void write_to_stderr(void *unused, const char *line)
{
	(void)unused;
	fprintf(stderr, "%s\n", line);
}

static struct dp_log by_default = {.write = write_to_stderr};
static _Thread_local const struct dp_log *redirected;

void dp_log(const char *format, ...)
{
	const struct dp_log *log = redirected ? redirected : &by_default;
	char line[1024];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (log->write)
		log->write(log->context, line);
}

void dp_log_set_default(void (*write)(void *unused, const char *line))
{
	by_default.write = write;
}

void dp_log_redirect(const struct dp_log *log)
{
	redirected = log;
}

bool dp_log_is_redirected(void)
{
	return redirected;
}
