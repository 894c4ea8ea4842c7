/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_FITNESS_H
#define FL_DATAPLANE_ANNOUNCE_FITNESS_H
/* How fit the node is to hold its addresses, as the election and the peers learn it. */
#include "dataplane/announce/announcer.h"
#include "dataplane/announce/family.h"

/*
 * Tells the election what the driver knows, and takes its results. follower: the other family if its addresses go wherever these
 * do, so that this election must mind its clients too.
 */
void fitness_consult_election(struct family *a, const struct family *follower, struct announcing_node node, uint64_t now_ms);
/* Adds a family's part to what the node tells its peers. */
void fitness_add(const struct family *a, struct sync_fitness *fitness);
#endif
