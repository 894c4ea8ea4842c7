/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_ROUTING_H
#define FL_DATAPLANE_KERNEL_APPLY_ROUTING_H
/* What the driver must know of the host's routing as a whole: its rules, and links that carry traffic without having an address. */
#include "dataplane/machine/interfaces.h"
#include "dataplane/machine/neighbours.h"

struct dataplane;

struct routing {
	uint16_t rules;          /* LB_ROUTING_RULES */
	struct interfaces links; /* to which a default route, or a route to a server, has led */
	bool lacks_link;         /* one of them has no program yet */
};

/* After a change was heard. True: apply again. */
bool routing_follow(struct dataplane *dp);
void routing_note_links(struct dataplane *dp, const struct neighbours_route *route);
/* Adds the links that still exist to the interfaces that get the uplink's program. */
void routing_add_links(struct dataplane *dp, struct interfaces *others);
#endif
