/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_CAPACITY_H
#define FL_DATAPLANE_LIBRARY_CAPACITY_H
/* A commit's rehearsal (dataplane/rehearsal.h), for a cluster, which judges a mesh away from the tables' writer. Any thread. */
#include "dataplane/library/mesh.h"

/* Would the mesh fit into empty tables of this capacity, on any machine? */
int capacity_check(const struct mesh *mesh, const struct lb_tables *capacity, struct error *error);
#endif
