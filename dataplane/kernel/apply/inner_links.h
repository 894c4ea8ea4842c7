/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_INNER_LINKS_H
#define FL_DATAPLANE_KERNEL_APPLY_INNER_LINKS_H
/* Tells the director which interfaces are inner links (lbtables/director/lb_defer.h). A node without peers has none. */
#include "dataplane/dataplane.h"

/* Both come after the announcer's turn. The second is due once a second, and after events. */
void inner_links_apply(struct dataplane *dp, const struct dp_mesh *mesh);
void inner_links_follow(struct dataplane *dp, bool links_changed);
#endif
