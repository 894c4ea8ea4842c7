/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_FITNESS_H
#define FL_DATAPLANE_SYNC_FITNESS_H
/* What the receiver of copies tells their sender, and whether that makes it fit to be the successor. */
#include "dataplane/sync/peers.h"

/* Confirms the peer's last scan, and tells it how well this node could serve. */
void sync_fitness_acknowledge(struct sync_peers *all, struct sync_peer *p);
/* For each frame on the connection to this peer. */
void sync_fitness_take_answer(struct sync_peers *all, struct sync_peer *p, const struct frame *frame);
void sync_fitness_tell_election(struct sync_peers *all);
/* Could each peer carry this node's connections on? In the order of status.peers. Call it once a second. */
void sync_fitness_judge(struct sync_peers *all, struct dp_successor successors[DP_SYNC_NODES_MAX - 1]);
#endif
