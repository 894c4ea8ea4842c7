/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_NODE_PORT_TYPES_H
#define FL_LBTABLES_DIRECTOR_LB_NODE_PORT_TYPES_H
/* What keeps the flows' source ports apart from those of the node's own sockets (lb_node_port.h). */
#include "lbtables/lb_types.h"

enum { LB_AVOIDED_RUNS = 64, LB_ROUTE_SOURCES = 64 };

struct lb_node_ports {
	/* Written by packets: runs of ports in which a flow has met a socket, each at its number modulo the size. */
	uint16_t avoided[LB_AVOIDED_RUNS];
	/* The driver's: the sources of the routes to servers, as entries have them. 0 ends the list. */
	uint32_t sources_be[LB_ROUTE_SOURCES];
	uint64_t old[65536 / 64]; /* dataplane/kernel/apply/old_ports.h */
};
#endif
