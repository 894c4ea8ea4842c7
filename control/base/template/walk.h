/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_TEMPLATE_WALK_H
#define FL_CONTROL_BASE_TEMPLATE_WALK_H
/* The state of one expansion, shared by template.c (text and blocks) and pipeline.c (expressions).
 * A `silent` walk parses a branch that is not taken: it calls and writes nothing. */
#include <ctype.h>

#include "control/base/template/template.h"

struct variable {
	struct variable *next; /* declared earlier */
	const char *name;      /* points into the template, after the $ */
	size_t length;
	json_t *value; /* owned */
};

struct walk {
	const char *text, *at; /* the template, and where in it */
	const json_t *root;
	const struct template_options *options;
	struct variable *variables;
	int blocks, pipelines, ranges; /* current nesting */
	int repeats;                   /* actions inside ranges so far */
	size_t output_bytes, result_bytes;
	FILE *out;
	struct error *error;
};

static inline bool is_service(const struct walk *w)
{
	return w->options->dialect == TEMPLATE_SERVICE;
}

static inline void skip_blanks(struct walk *w)
{
	while (isspace((unsigned char)*w->at))
		w->at++;
}

static inline size_t name_length(const char *at)
{
	size_t length = 0;

	while (isalnum((unsigned char)at[length]) || at[length] == '_')
		length++;
	return length;
}

/* Both set the walk's error and return -EINVAL. */
__attribute__((format(printf, 2, 3))) int walk_refuse(struct walk *w, const char *format, ...);
int walk_refuse_variable(struct walk *w, const char *name, size_t length);

/* The innermost variable of that name, or NULL. */
struct variable *walk_find_variable(const struct walk *w, const char *name, size_t length);
/* Evaluates the pipeline at w->at and moves past it. A new reference, or NULL on failure. */
json_t *walk_pipeline(struct walk *w, const json_t *dot, bool silent);
#endif
