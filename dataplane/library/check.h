/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_CHECK_H
#define FL_DATAPLANE_LIBRARY_CHECK_H
/*
 * What must hold across a mesh: one owner for each name, address, MAC and published port, and one
 * description of each task. Sorts instead of comparing all pairs: n log n in the size of the mesh.
 */
#include "dataplane/library/mesh.h"
#include "lbtables/error.h"

/* 0, -ENOMEM, or -EINVAL and a message that begins with the position of the first fault, as in "services[2].ports[0]: ". */
int mesh_check(const struct mesh *mesh, struct error *error);
/* Whether vips or a service names an IPv6 address. */
bool mesh_names_frontend6(const struct mesh *mesh);
#endif
