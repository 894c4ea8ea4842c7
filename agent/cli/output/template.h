/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_TEMPLATE_H
#define FL_AGENT_CLI_OUTPUT_TEMPLATE_H
/*
 * What people write behind --format: Go's text/template over JSON. Fields and chains of them,
 * variables, pipes, if / else if / else, range, with, {{- trimming -}}, comments; and of functions
 * json, join, split, lower, upper, title, truncate, pad, print, println, printf (template_printf.h), len,
 * index, slice, and, or, not, eq, ne, lt, le, gt, ge. Not there: define, template, block, break.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "lbtables/error.h"

/* headers: data holds the heads of columns, which no function changes. -EINVAL: what is wrong with
 * the template, or which field is not there. */
int template_write(const char *text, const json_t *data, bool headers, FILE *out,
		   struct error *error);
#endif
