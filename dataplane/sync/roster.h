/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_ROSTER_H
#define FL_DATAPLANE_SYNC_ROSTER_H
/* Which nodes are the peers. */
#include "dataplane/dataplane.h"
#include "dataplane/sync/peers.h"

/* Where the node with this VTEP listens. */
struct ip_address sync_roster_address(const struct dp_mesh *mesh, struct in_addr vtep);
/* NULL: it is not listed. */
const struct dp_sync_peer *sync_roster_find(const struct dp_sync *status, uint32_t vtep_be);
/*
 * A peer that stays keeps its connections: members change just when a holder hands over, and a new connection
 * begins with the whole table. One that the mesh has dropped may go on sending for a while, and gets nothing.
 */
void sync_roster_follow(struct sync_peers *all, const struct dp_mesh *mesh);
#endif
