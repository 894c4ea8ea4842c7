/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_FAMILY_H
#define FL_AGENT_SHOW_FAMILY_H
/* What the tables say of IPv6 nodes and tasks. They must have that family. */
#include "lbtables/ip_address.h"
#include "lbtables/lb_tables.h"

enum task_family { TASK_FAMILY_UNKNOWN, TASK_FAMILY_IPV6, TASK_FAMILY_TRANSLATED };

/* How a task of this node gets IPv6 clients, by its kernel's last answer to the data plane. */
enum task_family family_of_task(const struct lb_tables *tables, uint32_t task, bool udp, uint16_t port_be);
/* A node's first IPv6 address; not set if it has none. */
struct ip_address family_node_address(const struct lb_tables *tables, uint32_t vtep_be);
#endif
