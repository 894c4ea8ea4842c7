/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_TASK_ROUTES_H
#define FL_AGENT_NETWORK_TASK_ROUTES_H
/*
 * The routes inside a task.
 *
 *	table main    default via the first link's gateway; each subnet connected to its link. Scripts read this one
 *	table local   each subnet by its link's gateway. It wins over main, so the task needs one neighbour entry for
 *	              each link: the kernel's neighbour table has room for 1,024 from all namespaces together
 *	table 241     with published ports: the other links' subnets, and the task's ingress address, by the first link
 *
 * A task sees its clients' own addresses, which may lie in one of its subnets or be its own. Rules send packets from the
 * published address through table 241 first, so that replies leave by the link on which the requests came.
 *
 * task: a socket in the task's namespace. interface: the link's index there. 0 or a negative errno.
 */
#include "agent/network/netlink.h"
#include "agent/network/network.h"

/* After the link has its address. */
int task_routes_add(struct netlink *task, const struct network_link *link, int interface, bool is_first,
		    const uint8_t gateway_mac[6]);
/* Table 241 and its rules, if the plan needs them. interface: the first link. May be repeated. */
int task_routes_add_replies(struct netlink *task, const struct network_plan *plan, int interface);
#endif
