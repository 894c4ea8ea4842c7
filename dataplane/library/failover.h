/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_FAILOVER_H
#define FL_DATAPLANE_LIBRARY_FAILOVER_H
/* What a mesh needs so that connections to servers outlive a node (docs/failover.md). Pure. */
#include "dataplane/library/mesh.h"

/* This node and those with which it shares its flows. They come first in the mesh. */
uint32_t failover_node_count(const struct mesh *mesh);
/* 0: the nodes copy no flows. */
uint16_t failover_sync_port(const struct mesh *mesh);
/* A bit for each of the other nodes, in their order, that is no director with the service's flows. */
uint32_t failover_idle_peers(const struct mesh *mesh, const struct static_service *service);
/* Do the nodes announce this source by ARP? */
bool failover_floats(const struct mesh *mesh, struct ip_address source);
/* And can the service open flows from it? */
bool failover_moves_source(const struct mesh *mesh, const struct static_service *service, struct ip_address source);
/* The VTEP of the only node that opens flows from a floating address. 0: all do, because it moves with the clients' packets. */
struct in_addr failover_home(const struct mesh *mesh, struct ip_address address);
/* This node's share of the service's source ports, for lb_pool.options. */
uint32_t failover_port_share(const struct mesh *mesh, const struct static_service *service);

int failover_check(const struct mesh *mesh, struct error *error);
/* The part of it that concerns one service. */
int failover_check_sources(const struct mesh *mesh, const struct static_service *service, struct error *error);
/* Why the service's connections would not survive the loss of a node, and the cure. NULL: they would, or the node is alone. */
const char *failover_gap(const struct mesh *mesh, const struct static_service *service);
/* The part of it that another service's sources or directors can cause. It holds for a reply-only service too. */
const char *failover_sharing_gap(const struct mesh *mesh, const struct static_service *service);
#endif
