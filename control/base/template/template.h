/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_TEMPLATE_TEMPLATE_H
#define FL_CONTROL_BASE_TEMPLATE_TEMPLATE_H
/*
 * Go's text/template over JSON values, for --format and for the templates of services. Pure.
 *
 * Supported: fields, variables (:= and =), pipes, parentheses, if / else if / else, range, with,
 * {{- trimming -}}, comments, and the functions json, join, split, lower, upper, title, truncate,
 * pad, print, println, printf (printf.h), len, index, slice, and, or, not, eq, ne, lt, le, gt, ge.
 * Refused: define, template, block, break, continue, html, js, urlquery, call.
 */
#include "control/base/template/functions.h"

enum template_dialect {
	/* The docker client's --format: a range over a scalar is empty, and .Label "name" looks up
	 * a label. */
	TEMPLATE_FORMAT,
	/* Swarm's templates: a map's key may contain dots, as in .Service.Labels.com.example. */
	TEMPLATE_SERVICE,
};

struct template_options {
	enum template_dialect dialect;
	const struct template_function *functions; /* take precedence over the built-in ones */
	size_t function_count;
	const void *context; /* passed to those functions */
	bool headers;        /* the data are column headers, which text functions leave unchanged */
	bool lenient;        /* ignore unknown names and argument counts in branches not taken */
};

/*
 * Writes the expansion of text to out. With out NULL, checks syntax and names and evaluates
 * nothing. Returns 0, -EINVAL or -ENOMEM; after an error, out may hold part of the expansion.
 */
int template_run(const char *text, const json_t *data, const struct template_options *options, FILE *out, struct error *error);
/* template_run() for --format. */
int template_write(const char *text, const json_t *data, bool headers, FILE *out, struct error *error);
#endif
