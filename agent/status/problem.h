/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_PROBLEM_H
#define FL_AGENT_STATUS_PROBLEM_H
/* The rows of "problems" in a report and in a status: {"level", "service", "text", "cure"}. Pure. */
#include <jansson.h>

/* The values are the exit statuses of a monitor's plugin. */
enum status_level {
	STATUS_OK,
	STATUS_WARNING,  /* clients are served, but something has failed, or the next failure would hurt */
	STATUS_CRITICAL, /* clients fail */
	STATUS_UNKNOWN,
};

const char *status_level_name(enum status_level level);
/* Of a status or a problem. */
enum status_level status_level_of(const json_t *object);

/* service and cure may be NULL. Returns the new row, which the array owns, or NULL without memory. */
__attribute__((format(printf, 5, 6))) json_t *problem_add(json_t *problems, enum status_level level, const char *service,
							  const char *cure, const char *format, ...);
#endif
