/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_TEMPLATE_FUNCTIONS_H
#define FL_AGENT_CLI_OUTPUT_TEMPLATE_FUNCTIONS_H
/* What templates may call (template.h says which), and how values print and count as true. Pure. */
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "lbtables/error.h"

bool template_function_known(const char *name, size_t length);
/* It changes how a value looks, and so leaves the heads of columns alone. */
bool template_function_is_text(const char *name, size_t length);
/* A new value, or NULL and an error. */
json_t *template_function_call(const char *name, size_t length, const json_t *arguments,
			       struct error *error);

/* As Go's %v: text, 5, true, [a b], map[k:v], <no value>. */
void template_print(const json_t *value, FILE *out);
/* Not empty and not 0. */
bool template_truth(const json_t *value);
/* JSON in one line, < > & as they are. New; NULL: no memory. */
char *template_json(const json_t *value);
#endif
