/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <errno.h>
#include <pcre2.h>
#include <stdlib.h>

#include "agent/checks/spec.h"

/* Some milliseconds. */
enum { STEPS_MAX = 32 * CHECK_ANSWER_BYTES_MAX };

struct check_pattern {
	pcre2_code *code;
	pcre2_match_context *limits;
	pcre2_match_data *match;
};

static int compile(const char *text, uint32_t options, pcre2_code **code, struct error *error)
{
	PCRE2_UCHAR message[128];
	PCRE2_SIZE offset;
	int number;

	pcre2_code_free(*code);
	*code = pcre2_compile((PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, options, &number, &offset, NULL);
	if (*code)
		return 0;
	pcre2_get_error_message(number, message, sizeof(message));
	return error_set(error, number == PCRE2_ERROR_HEAP_FAILED ? -ENOMEM : -EINVAL,
			 "is not a regular expression: %s, at offset %zu", message, offset);
}

int check_pattern_compile(const char *text, struct check_pattern **pattern, struct error *error)
{
	struct check_pattern *made = calloc(1, sizeof(*made));
	char anchored[CHECK_TEXT_SIZE + 32];
	int rc;

	if (!made || !(made->limits = pcre2_match_context_create(NULL)) || !(made->match = pcre2_match_data_create(1, NULL))) {
		check_pattern_free(made);
		return error_set(error, -ENOMEM, "out of memory");
	}
	pcre2_set_match_limit(made->limits, STEPS_MAX);
	/* PCRE2 counts steps anew at each starting position, so give the search only one. */
	snprintf(anchored, sizeof(anchored), "(*ANYCRLF)(?s:.*?)(?:%s)", text);
	rc = compile(text, 0, &made->code, error); /* alone, for errors in the user's terms */
	if (rc == 0)
		rc = compile(anchored, PCRE2_ANCHORED | PCRE2_MULTILINE, &made->code, error);
	if (rc < 0)
		check_pattern_free(made);
	else
		*pattern = made;
	return rc;
}

void check_pattern_free(struct check_pattern *pattern)
{
	if (!pattern)
		return;
	pcre2_code_free(pattern->code);
	pcre2_match_context_free(pattern->limits);
	pcre2_match_data_free(pattern->match);
	free(pattern);
}

int check_pattern_match(struct check_pattern *pattern, const char *bytes, size_t size)
{
	const int rc = pcre2_match(pattern->code, (PCRE2_SPTR)bytes, size, 0, 0, pattern->match, pattern->limits);

	if (rc >= 0 || rc == PCRE2_ERROR_NOMATCH)
		return rc >= 0;
	return rc == PCRE2_ERROR_NOMEMORY ? -ENOMEM : -E2BIG;
}
