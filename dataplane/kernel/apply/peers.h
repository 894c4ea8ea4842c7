/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_PEERS_H
#define FL_DATAPLANE_KERNEL_APPLY_PEERS_H
/* Other nodes: the next hop towards each, and what the way there carries (xdp_set_next_hops). */
#include "dataplane/dataplane.h"

/* Those of a mesh, from now on. 0 or -ENOMEM. */
int peers_set(struct dataplane *dp, const struct dp_mesh *mesh);
/* For dp_mesh.skips_dead_nodes. True: a verdict has changed. */
bool peers_find_dead(struct dataplane *dp);
#endif
