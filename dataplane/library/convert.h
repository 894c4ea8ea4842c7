/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_CONVERT_H
#define FL_DATAPLANE_LIBRARY_CONVERT_H
/* From a mesh and the machine's addresses to what the data plane applies. */
#include "dataplane/library/host.h"
#include "dataplane/library/mesh.h"
#include "dataplane/plan.h"
#include "lbtables/rules/own_ports.h"

/* mesh must outlive out, which borrows from it. 0 or -ENOMEM; free with dp_plan_free. */
int static_mesh_make(const struct mesh *mesh, const struct host *host, struct dp_plan *out);

/* The part of it that a cluster's director shares: the services and all that their servers need. The plan has its VTEP. */
void static_add_services(const struct mesh *mesh, const struct host *host, struct dp_plan *plan);
/* Parts of that: one service, and plan->dp.substitutes. */
void static_add_service(const struct mesh *mesh, const struct host *host, const struct static_service *service,
			struct dp_plan *plan);
void static_add_substitutes(const struct mesh *mesh, const struct host *host, struct dp_plan *plan);

/* The ports that the mesh's nodes use among themselves. */
struct own_ports static_own_ports(const struct mesh *mesh);
/* The VTEP of a node that is alone. Without an IPv4 address it is a dummy that no packet carries. */
struct in_addr static_lone_vtep(const struct host *host);
struct in_addr static_vtep(const struct mesh *mesh, const struct host *host);
bool static_is_own(const struct host *host, struct ip_address address);
/* The server's address in the tables: a loopback address stands for the uplink's. */
struct ip_address static_server_address(const struct host *host, const struct static_backend *server);
/* enum lb_forward: a server at one of the node's addresses is local, whatever the file says. */
uint8_t static_server_forward(const struct host *host, const struct static_backend *server);
/* What the service takes of limits.slots with so many servers. */
uint32_t static_service_cells(const struct static_service *service, uint32_t server_count);
#endif
