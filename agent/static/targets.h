/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_TARGETS_H
#define FL_AGENT_STATIC_TARGETS_H
/* From a mesh to what the health checks probe. Each check takes the way of its server's traffic. */
#include "agent/checks/checks.h"
#include "dataplane/library/host.h"

/* Refuses a check that cannot run on this machine. The message begins with its position. */
int targets_validate(const struct mesh *mesh, const struct host *host, bool await_network, struct error *error);
/* Calls checks_set for the mesh's servers. */
int targets_set(struct checks *checks, const struct mesh *mesh, const struct host *host, struct error *error);
/* Marks the servers whose checks fail. True if one has changed. */
bool targets_take_verdicts(struct static_service *service, const struct checks *checks);
/* For checks_options.source_towards. plan: has its substitutes (static_add_substitutes). */
struct ip_address targets_source(const struct dp_mesh *plan, struct ip_address server);
#endif
