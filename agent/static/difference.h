/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_DIFFERENCE_H
#define FL_AGENT_STATIC_DIFFERENCE_H
/* What `fairlead apply` and `export` print. Pure. */
#include <jansson.h>
#include <stdio.h>

/* Between two valid mesh files: a new array of lines that begin with "+", "-" or "~". The order of services is none. */
json_t *mesh_difference(json_t *before, json_t *after);
/* With a line for each key of a service, and for each backend. */
void mesh_print(json_t *file, FILE *out);
#endif
