/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_DESCRIBE_H
#define FL_DATAPLANE_LIBRARY_DESCRIBE_H
/*
 * From a mesh's entries to the structs of fairlead.h: the inverse of entries.h. Results borrow from the mesh and from `room`, of
 * which only dp_plan_take is used. They are incomplete if room->failed is set.
 */
#include "dataplane/library/fairlead.h"
#include "dataplane/library/mesh.h"
#include "dataplane/plan.h"

struct fairlead_settings library_describe_settings(const struct mesh *mesh, struct dp_plan *room);
struct fairlead_node *library_describe_nodes(const struct mesh *mesh, struct dp_plan *room);
/* Its backends have room for one more. */
struct fairlead_service library_describe_service(const struct mesh *mesh, const struct static_service *service,
						 struct dp_plan *room);

static inline const char *library_describe_self(const struct mesh *mesh)
{
	return mesh->node_count ? mesh->nodes[mesh->self].name : NULL;
}
#endif
