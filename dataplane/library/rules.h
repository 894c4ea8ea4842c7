/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_RULES_H
#define FL_DATAPLANE_LIBRARY_RULES_H
/* The rules within one node or service. mesh_check runs them first. */
#include "dataplane/library/mesh.h"

#define MESH_SERVERS_NO_RETURN  "does not apply to servers; for direct replies use \"forward\": \"dr\", \"ipip\" or \"gue\""
#define MESH_SERVERS_NO_COOKIES "does not apply to servers, which send their own cookies; remove it"

/* 0, or -EINVAL and a message that begins with the position. */
int mesh_check_entries(const struct mesh *mesh, struct error *error);
/* Why the server cannot take clients of these families (BALANCING_IPV*) by this enum lb_forward. NULL: it can. */
const char *mesh_server_refusal(const struct static_backend *server, uint8_t forward, uint8_t published);

/* The server before this one that has its address and port, or NULL. */
struct static_backend *mesh_earlier_twin(const struct static_service *s, uint32_t index);
/* Why the rules would refuse this server, which a name has just brought, and which has no twin. NULL: they would not. */
const char *mesh_resolved_fault(const struct mesh *mesh, const struct static_service *s, uint32_t index);
/* The weight of such a server if its name has this one. */
uint16_t mesh_resolved_weight(const struct static_backend *server, uint16_t weight_of_name);

/* Counts one more service, from zeros. Returns NULL, or the limit that it exceeds and the cure. */
struct mesh_servers_tally {
	uint32_t services, servers;
};
const char *mesh_servers_tally(struct mesh_servers_tally *tally, const struct static_service *service);
bool mesh_publishes(const struct static_service *service, uint8_t protocol);
#endif
