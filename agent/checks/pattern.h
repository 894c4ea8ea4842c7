/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_PATTERN_H
#define FL_AGENT_CHECKS_PATTERN_H
/* A check's `regex`: a POSIX extended expression that one line must match, as with grep -E. */
#include <regex.h>
#include <stdbool.h>
#include <stddef.h>

#include "lbtables/error.h"

/* Free the pattern with regfree. -EINVAL also for what libc would misread or take long over. */
int check_pattern_compile(const char *text, regex_t *pattern, struct error *error);
/* Lines end at CR, LF or NUL. size: at most CHECK_ANSWER_BYTES_MAX. */
bool check_pattern_matches(const regex_t *pattern, const char *bytes, size_t size);
#endif
