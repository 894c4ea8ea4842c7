/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_SERVERS_H
#define FL_AGENT_RESOLVER_SERVERS_H
/* Turns the records of a service's names into its servers. */
#include "agent/resolver/name.h"
#include "dataplane/library/fit.h"

/* Whether the entry's way of forwarding can use only addresses of the preferred family. */
bool named_needs_family(const struct static_service *service, const struct static_backend *entry);
/* As resolver_expand. */
void named_expand(const struct name_list *names, const struct fit *fit, struct static_service *service);
#endif
