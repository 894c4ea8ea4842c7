/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_PRINT_H
#define FL_AGENT_IMPORT_PRINT_H
#include <jansson.h>
#include <stdio.h>

/* Prints a mesh file for people to edit: each key of a service, and each backend, on one line. */
void import_print(const json_t *mesh, FILE *out);
#endif
