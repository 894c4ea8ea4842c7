/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_BOUNDS_H
#define FL_AGENT_STATIC_BOUNDS_H
/*
 * Parses a mesh file's JSON, but first counts what the text holds. Bytes say little about memory: "{}," takes 3 here and 224 in
 * jansson. So a large text that is past a limit is refused before anything is allocated for it. Pure.
 */
#include <jansson.h>

#include "lbtables/error.h"

enum mesh_use { MESH_OF_NODE, MESH_OF_CLUSTER };

/* As json_file_parse. -EFBIG: it is past a limit, which the message gives. */
int mesh_bounds_parse(const char *bytes, size_t length, const char *name, enum mesh_use use, json_t **document,
		      struct error *error);
/* The same for a file, or with "-" the standard input. */
int mesh_bounds_load(const char *path, enum mesh_use use, json_t **document, struct error *error);
#endif
