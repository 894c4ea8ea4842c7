/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_KEPT_PORTS_H
#define FL_DATAPLANE_LIBRARY_KEPT_PORTS_H
/* Takes the nodes' own ports out of a plan's services, which have them if they are older than the rule or the port. Pure. */
#include "dataplane/plan.h"
#include "lbtables/rules/own_ports.h"

struct kept_ports {
	struct own_ports ports;
	struct ip_address hosts[OWN_PORTS_MAX]; /* at which they are used, besides the VTEPs */
	uint32_t host_count;
};

/* warning: set for the first service that loses a port, else left alone. */
void kept_ports_take_out(const struct kept_ports *kept, struct dp_plan *plan, struct error *warning);
#endif
