/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MESH_PARTS_H
#define FL_DATAPLANE_MESH_PARTS_H
/* The steps from a mesh to tables that all drivers share, because they need nothing of the machine. */
#include "dataplane/dataplane.h"

/* Fills all of *config but the driver's flags and uplink_ifindex. per_minute: the data plane's ticks. */
void mesh_parts_config(const struct dp_mesh *mesh, uint32_t mtu, uint32_t per_minute, struct lb_config *config);

/* Gives the mesh's IPv6 addresses their handles. The tables must have the family. */
int mesh_parts_set_addresses6(struct tables *tables, const struct dp_mesh *mesh, struct error *error);

/* These two write ways in, and return how many: via_count + peer_count, and via6_count. */
uint32_t mesh_parts_vias(const struct dp_mesh *mesh, struct lb_via *vias);
uint32_t mesh_parts_vias6(const struct tables *tables, const struct dp_mesh *mesh, struct lb_via *vias);
/*
 * Sets those ways in. Where the network translates VTEPs for some nodes and not for others, a node's tunnel comes from
 * another of its addresses, so these are added if there is room. vias needs via_count spare entries for them.
 */
int mesh_parts_set_vias(struct tables *tables, const struct dp_mesh *mesh, struct lb_via *vias, uint32_t count);

/* The IPv6 addresses and the ways in, for a driver that adds none of its own. */
int mesh_parts_set_ways_in(struct tables *tables, const struct dp_mesh *mesh, struct error *error);

struct director_service mesh_parts_pool(const struct dp_service *service);
uint64_t mesh_parts_pool_digest(const struct dp_service *service);
/* The options of a service with servers, without those that only the director follows. */
struct balancing mesh_parts_beside_servers(const struct dp_service *service);
/*
 * If the usual rings of servers exceed limits.slots, or its default, each gets a size by its number of
 * servers, and the result is true.
 */
bool mesh_parts_size_rings(struct dp_service *services, uint32_t count, uint64_t slots);
/* BALANCING_IPV* of all of a service's ports. */
uint8_t mesh_parts_families(const struct dp_mesh *mesh, const struct dp_service *service);
/* -EINVAL: a server cannot take its service's clients. */
int mesh_parts_check_servers(const struct dp_mesh *mesh, struct error *error);
/* A service whose last server has left keeps its pool, so that its open connections continue. t may be NULL. */
bool mesh_parts_needs_pool(const struct lb_director_tables *t, const struct dp_service *service);
/* Returns the service's pool, or a negative errno. It fails if t is NULL. */
int mesh_parts_set_pool(struct lb_director_tables *t, const struct dp_service *service, director_added *added, void *context,
			struct error *error);
#endif
