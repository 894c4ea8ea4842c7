/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_ROUTERS_H
#define FL_AGENT_SUPERVISOR_ROUTERS_H
/* Finds a default router that is silent, and a default route that has gone. A node that has never had one has no fault. */
#include <jansson.h>

#include "dataplane/library/mesh.h"

/* Of one family. All zeros at first. */
struct router_memory {
	uint32_t ifindex; /* of the last default route; 0: there was none */
	struct ip_address gateway;
	uint64_t missing_since_ms, unresolved_since_ms; /* 0: it is not */
};

/* Adds rows of faults.h for the families in which the mesh serves. memories: IPv4's and IPv6's. Call it about once a second. */
void routers_review(struct router_memory memories[2], const struct mesh *mesh, const char *pin_dir, json_t *faults);
#endif
