/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_THIS_NODE_PORTS_H
#define FL_AGENT_DAEMON_THIS_NODE_PORTS_H
/* The TCP ports at which this daemon listens or finds the managers, and which no service may take. */
#include "dataplane/library/kept_ports.h"

/* context: a struct node **. Adds none outside a cluster. */
void node_list_ports(void *context, struct kept_ports *kept);
#endif
