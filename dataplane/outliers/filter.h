/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_FILTER_H
#define FL_DATAPLANE_OUTLIERS_FILTER_H
/* Ejection on a node that builds its own rings. */
#include "dataplane/outliers/outliers.h"
#include "dataplane/plan.h"

/*
 * Makes the plan's servers and local backends the watched ones, and takes the ejected ones out of its lists. Call it before each
 * apply, and apply whenever outliers_work returns true. 0 or -ENOMEM.
 */
int outliers_take_out(struct outliers *outliers, struct dp_plan *plan);
/* Its steps, for a caller that watches only servers. */
int outliers_watch(struct outliers *outliers, const struct dp_mesh *mesh);
void outliers_take_out_servers(const struct outliers *outliers, const struct dp_service *s);
/* As outliers_step. */
uint32_t outliers_server_step(const struct outliers *outliers, const struct dp_service *s, const struct director_server *server);
#endif
