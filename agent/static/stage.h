/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_STAGE_H
#define FL_AGENT_STATIC_STAGE_H
/* Hands a mesh file to libfairlead, through its public functions. Errors are the library's (fairlead_last_error). */
#include "agent/static/mesh_file.h"
#include "dataplane/library/fairlead.h"

/* Replaces the whole configuration. Services keep the file's order, so the library's errors have the file's positions. */
int stage_mesh(struct fairlead *lb, const struct mesh *mesh);
#endif
