/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_ROUTING_H
#define FL_DATAPLANE_ANNOUNCE_ROUTING_H
/* Keeps the kernel's routes for an announced address (dataplane/machine/routes.h) in line with the node's role. */
#include "dataplane/announce/family.h"

/* forwards: the node is an IPv6 router. repairs: somebody may have deleted the routes. 0 or a negative errno. */
int announce_routing_follow(struct family *family, uint32_t entry, bool forwards, bool repairs);
void announce_routing_remove(struct pinned_announce pinned, uint32_t entry);
#endif
