/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_WITNESSES_H
#define FL_DATAPLANE_ANNOUNCE_WITNESSES_H
/* Finds witnesses for an election (lbtables/announce/witness.h): the default router, and the kernel's neighbours. */
#include "dataplane/announce/speaker.h"
#include "dataplane/dataplane.h"
#include "dataplane/machine/neighbours.h"

/* All zeros at first. The owner frees `of_nodes`. */
struct witnesses {
	struct ip_address *of_nodes; /* the nodes' own addresses and the announced ones, ascending */
	size_t count;
	struct survey_target router; /* the default one, as last found */
	struct survey_targets servers;
};

/* -ENOMEM changes nothing. */
int witnesses_set_nodes(struct witnesses *witnesses, const struct dp_mesh *mesh);
/* After that. Every node lists the same ones: the first of the services that announce by ARP, but none that runs on a node. */
void witnesses_list_servers(struct witnesses *witnesses, const struct dp_mesh *mesh);
/* Without the speaker's lock. False: the node has no default route. */
bool witnesses_find(struct witnesses *witnesses, struct neighbours *neighbours, struct speaker *speaker, bool ipv6);
#endif
