/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_SUMMARY_PARTS_H
#define FL_AGENT_STATUS_SUMMARY_PARTS_H
/* What summary.c and summary_services.c share. */
#include "agent/status/problem.h"
#include "agent/status/report.h"
#include "control/base/json_auto.h"

struct summing {
	json_t *site;
	json_t *reporters; /* the members that have a report */
	bool is_whole;     /* all have */
	json_t *problems;
};

static inline const char *text_of(const json_t *object, const char *key)
{
	return json_text(object, key) ?: "";
}

static inline bool flag_of(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

/* A member of a member's report. */
static inline json_t *reported(const json_t *member, const char *key)
{
	return json_object_get(json_object_get(member, "report"), key);
}

/* The status's "services", a new reference. */
json_t *summary_services(const struct summing *s);
#endif
