/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_REHEARSAL_H
#define FL_DATAPLANE_REHEARSAL_H
/*
 * Does a mesh fit? The tables' own writers answer that: they apply it to a private copy of the live tables. So a check and an apply
 * cannot count in different ways, and a mesh that does not fit changes nothing.
 */
#include "dataplane/dataplane.h"

/*
 * live may be NULL. capacity: the counts up to which the tables can grow. Sets mesh->makes_room if only that lets it fit.
 * It fails as the apply would.
 */
int rehearsal_run(const struct lb_tables *live, const struct lb_tables *capacity, struct dp_mesh *mesh, struct error *error);
#endif
