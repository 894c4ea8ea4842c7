/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_TEMPLATE_FUNCTIONS_H
#define FL_CONTROL_BASE_TEMPLATE_FUNCTIONS_H
/* What templates may call (template.h says which), and how values print and count as true. Pure. */
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "control/base/template/bounds.h"
#include "lbtables/error.h"

struct template_call {
	const json_t *arguments; /* an array */
	const void *context;     /* of struct template_options */
	struct error *error;
};

/* A function has either `write`, whose output becomes a string, or `call`. */
struct template_function {
	const char *name;
	size_t least, most; /* arguments */
	bool text;          /* changes only the look of a value, so column headers skip it */
	void (*write)(const json_t *arguments, FILE *out);
	json_t *(*call)(const struct template_call *call);
};

/* Searches the caller's functions, then the built-in ones. NULL: not found. */
const struct template_function *template_function_find(const struct template_function *own, size_t count, const char *name,
						       size_t length);
/* A new reference. NULL: call->error is set, or memory ran out. */
json_t *template_function_call(const struct template_function *function, const struct template_call *call);

/* Marks a JSON object as a Go struct, which prints as {a b} and is no map. Takes the reference
 * over and returns it. NULL: object was NULL, or memory ran out. */
json_t *template_struct(json_t *object);
bool template_is_map(const json_t *value);

/* As Go's %v: text, 5, true, [a b], map[k:v], <no value>. */
void template_print(const json_t *value, FILE *out);
/* Not empty and not 0. */
bool template_truth(const json_t *value);
#endif
