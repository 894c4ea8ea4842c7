/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_PATTERN_H
#define FL_AGENT_CHECKS_PATTERN_H
/* A check's `regex`: PCRE2, as in HAProxy and keepalived. ^ and $ match at every line. */
#include <stddef.h>

#include "lbtables/error.h"

struct check_pattern;

int check_pattern_compile(const char *text, struct check_pattern **pattern, struct error *error);
/* Takes NULL. */
void check_pattern_free(struct check_pattern *pattern);

/* 1 or 0; -E2BIG if the search takes too long; -ENOMEM. One thread at a time. */
int check_pattern_match(struct check_pattern *pattern, const char *bytes, size_t size);
#endif
