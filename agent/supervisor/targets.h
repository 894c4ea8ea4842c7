/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_TARGETS_H
#define FL_AGENT_SUPERVISOR_TARGETS_H
/* From a mesh to what the health checks probe. Each check takes the way of its server's traffic. */
#include "agent/checks/checks.h"
#include "dataplane/library/host.h"

/* Refuses a configured service whose checks cannot run on this machine. host NULL: their sources may come later. */
int targets_validate(const struct mesh *mesh, const struct static_service *service, const struct host *host, struct error *error);
/* Whoever reaches a cluster's API can set a check, so a node runs only the programs in this directory, which may be NULL. */
int targets_check_commands(const struct mesh *mesh, const struct static_service *service, const char *directory,
			   struct error *error);
/* Calls checks_set for the servers of a mesh in force. */
int targets_set(struct checks *checks, const struct mesh *mesh, const struct host *host, struct error *error);
/* The port that a check goes to by default: the service's first of the check's protocol, else its first. spec may be NULL. */
const struct dp_port *targets_port(const struct static_service *service, const struct check_spec *spec);
/* For checks_options.source_towards. plan: has its substitutes (static_add_substitutes). */
struct ip_address targets_source(const struct dp_mesh *plan, struct ip_address server);
#endif
