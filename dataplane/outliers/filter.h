/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_FILTER_H
#define FL_DATAPLANE_OUTLIERS_FILTER_H
/* Ejection on a node that builds its own rings. */
#include "dataplane/outliers/outliers.h"

/*
 * Makes the mesh's servers and local backends the watched ones, and applies the mesh with the ejected ones out of the
 * rings. Call it in place of ops->apply, and again whenever outliers_work returns true.
 */
int outliers_apply(struct outliers *outliers, const struct dataplane_ops *ops, struct dataplane *dp, const struct dp_mesh *mesh,
		   struct dp_applied *applied, struct error *error);
/* Its steps, for a caller that applies on another thread and watches only servers. servers: room for the service's new list. */
int outliers_watch(struct outliers *outliers, const struct dp_mesh *mesh);
void outliers_take_out_servers(const struct outliers *outliers, struct dp_service *s, struct director_server *servers);
#endif
