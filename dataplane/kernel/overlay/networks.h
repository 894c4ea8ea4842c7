/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_OVERLAY_NETWORKS_H
#define FL_DATAPLANE_KERNEL_OVERLAY_NETWORKS_H
/*
 * Overlay networks (dataplane/overlay.h): from lists to what the kernel has of them.
 *
 * An endpoint that is gone stays as such while a task of this node is on its network, because what
 * is open to it has to be ended, however long it was silent.
 */
#include "dataplane/kernel/apply/mirror.h"
#include "dataplane/kernel/overlay/spaces.h"
#include "dataplane/overlay.h"
#include "lbtables/error.h"

struct dataplane;

struct networks {
	struct mirror endpoints, members, links;
	struct mirror hops; /* no map's: next hops by VTEP */
	struct spaces spaces;
};

/* Part of an apply. overlay: NULL for none. */
int networks_apply(struct dataplane *dp, const struct dp_overlay *overlay, struct error *error);
/* Next hops towards other nodes are others now. */
void networks_set_hops(struct dataplane *dp);
/* Has this interface the program of a task on an overlay network? */
bool networks_have_link(const struct networks *networks, uint32_t ifindex);
void networks_free(struct networks *networks);
#endif
