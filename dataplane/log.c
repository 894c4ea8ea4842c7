// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/log.h"

#include <stdarg.h>
#include <stdio.h>

static _Thread_local const struct dp_log *redirected;

void dp_log(const char *format, ...)
{
	char line[1024];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (!redirected)
		fprintf(stderr, "%s\n", line);
	else if (redirected->write)
		redirected->write(redirected->context, line);
}

void dp_log_redirect(const struct dp_log *log)
{
	redirected = log;
}

bool dp_log_is_redirected(void)
{
	return redirected;
}
