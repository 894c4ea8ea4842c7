/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_CHECK_H
#define FL_AGENT_STATIC_CHECK_H
/*
 * What must hold across a mesh: one owner for each name, address, MAC and published port, and one
 * description of each task. Sorts instead of comparing all pairs: n log n in the size of the mesh.
 */
#include "agent/static/mesh_file.h"
#include "lbtables/error.h"

/* 0, -EINVAL for the contradiction that stands first in the file, or -ENOMEM. file: for messages.
 */
int mesh_check(const struct mesh *mesh, const char *file, struct error *error);
/* Whether vips or a service names an IPv6 address. */
bool mesh_names_frontend6(const struct mesh *mesh);
#endif
