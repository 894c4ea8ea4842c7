// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/problem.h"

#include <stdarg.h>
#include <string.h>

#include "control/base/json_auto.h"

static const char *const level_names[] = {"ok", "warning", "critical", "unknown"};

const char *status_level_name(enum status_level level)
{
	return level_names[level];
}

enum status_level status_level_of(const json_t *object)
{
	const char *name = json_text(object, "level") ?: "";

	for (enum status_level level = STATUS_OK; level < STATUS_UNKNOWN; level++)
		if (!strcmp(name, level_names[level]))
			return level;
	return STATUS_UNKNOWN;
}

json_t *problem_add(json_t *problems, enum status_level level, const char *service, const char *cure, const char *format, ...)
{
	json_t *text, *row;
	va_list arguments;

	va_start(arguments, format);
	text = json_vsprintf(format, arguments);
	va_end(arguments);
	row = json_pack("{ss ss? so ss?}", "level", level_names[level], "service", service, "text", text, "cure", cure);
	return json_array_append_new(problems, row) ? NULL : row;
}
