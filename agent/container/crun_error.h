/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_CRUN_ERROR_H
#define FL_AGENT_CONTAINER_CRUN_ERROR_H
/* Why crun has not started a program. Only its message tells, and that differs between 1.8 and 1.21. */
#include <stdbool.h>
#include <string.h>

/* For an absolute path, 1.21 leaves "in $PATH" out. */
static inline bool crun_lacks_program(const char *message)
{
	return strstr(message, "executable file") && strstr(message, "not found");
}

static inline bool crun_may_not_execute(const char *message)
{
	return strstr(message, "ermission denied") || strstr(message, "is not executable") ||
	       strstr(message, "is not a regular file");
}
#endif
