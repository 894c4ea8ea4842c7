/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_CHECKS_BED_H
#define FL_TESTS_UNIT_AGENT_CHECKS_BED_H
/* Specs from JSON, written with ' for ". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "agent/static/health.h"

static inline int spec_read(const char *text, const struct check_spec *service, struct check_spec **spec, struct error *error)
{
	char *copy = strdup(text);
	struct json_place place;
	json_t *document;
	int rc;

	for (char *quote = copy; (quote = strchr(quote, '\''));)
		*quote = '"';
	document = json_loads(copy, JSON_DECODE_ANY, NULL);
	free(copy);
	if (!document)
		fail_msg("not JSON: %s", text);
	place = json_place_root(document, "check", error);
	rc = mesh_health_read(&place, service, spec);
	json_decref(document);
	return rc;
}

/* The caller frees it. */
static inline struct check_spec *spec_of(const char *text, const struct check_spec *service)
{
	struct check_spec *spec = NULL;
	struct error error;

	if (spec_read(text, service, &spec, &error))
		fail_msg("%s: %s", text, error.message);
	return spec;
}

#define assert_contains(text, words)                                    \
	do {                                                            \
		const char *whole_ = (text);                            \
		if (!strstr(whole_, words))                             \
			fail_msg("no \"%s\" in \"%s\"", words, whole_); \
	} while (0)
#endif
