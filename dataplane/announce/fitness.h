/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_FITNESS_H
#define FL_DATAPLANE_ANNOUNCE_FITNESS_H
/* How fit the node is to hold its addresses, as the election and the peers learn it. */
#include "dataplane/announce/announcer.h"
#include "dataplane/announce/family.h"

/* Counts the services that the node can serve. Call it for both families before the next one. */
void fitness_take_stock(struct family *a);
/* Tells the election what the driver knows, and takes its results. partner: the other family if it is tied to this one. */
void fitness_consult_election(struct family *a, const struct family *partner, struct announcing_node node, uint64_t now_ms);
/* Adds a family's part to what the node tells its peers. */
void fitness_add(const struct family *a, struct sync_fitness *fitness);
#endif
