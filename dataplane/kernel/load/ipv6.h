/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_IPV6_H
#define FL_DATAPLANE_KERNEL_LOAD_IPV6_H
/*
 * The driver's part for IPv6 clients. Their programs and tables are loaded with the first IPv6 frontend. The attached
 * programs reach them by tail calls through pinned arrays (bpf/calls.h), so nothing is attached anew for that, and a
 * new daemon replaces each in one step.
 */
#include "dataplane/dataplane.h"

/* Loads the programs, and makes the tables unless they are pinned. more: FOR_SERVERS6, FOR_NETWORKS6. */
int ipv6_start(struct dataplane *dp, uint32_t more, struct error *error);

/* The first step of an apply, after the config: starts if the mesh needs it, and gives its addresses their handles. */
int ipv6_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Writes the mesh's IPv6 vias, by their handles. Returns how many: none on a node that has not started. */
uint32_t ipv6_vias(const struct dataplane *dp, const struct dp_mesh *mesh, struct lb_via *vias);
#endif
