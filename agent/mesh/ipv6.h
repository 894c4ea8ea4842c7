/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_IPV6_H
#define FL_AGENT_MESH_IPV6_H
/* Gives an IPv6 address to each task of this node that a port published in IPv6 leads to, also to one that runs. */
#include "agent/mesh/plan.h"

bool mesh_ipv6_is_published(const struct dp_mesh *mesh);
/*
 * Sets address6 in the plan's backends and tasks. tasks: those that the plan was made from. namespaces: the folder with
 * theirs. A task that cannot have an address gets IPv6 clients by translation. Blocks for each task with new ports.
 */
void mesh_ipv6_address_tasks(struct dp_plan *plan, struct mesh_local *tasks, size_t count, const char *namespaces);
#endif
