/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_SITE_H
#define FL_AGENT_NETWORK_SITE_H
#include <netinet/in.h>
#include <stdbool.h>

/* Whether the address is this node's own, or the gateway of one of its routes. A route to a task must not take it. */
bool site_needs_address(struct in_addr address);
#endif
