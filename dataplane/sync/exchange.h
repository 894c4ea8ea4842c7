/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_EXCHANGE_H
#define FL_DATAPLANE_SYNC_EXCHANGE_H
/* What peers.c and fitness.c share. */
#include "dataplane/sync/peers.h"

#define FOR_EACH_PEER(all, p) for (struct sync_peer * (p) = (all)->at; (p) < (all)->at + (all)->status.peer_count; (p)++)

static inline struct dp_sync_peer *status_of(struct sync_peers *all, const struct sync_peer *p)
{
	return &all->status.peers[p - all->at];
}

static inline uint64_t now_of(const struct sync_peers *all)
{
	return all->copies.now_ns / 1000000;
}

static inline void send_frame(struct sync_peers *all, struct sync_peer *p, struct frame frame, const struct copy *copies)
{
	struct channel *c = p->channels[frame.type >= FRAME_ACK ? SYNC_FROM : SYNC_TO];

	if (!c || !c->received)
		return;
	if (copies && !frame.count)
		return;
	frame.sent_ms = now_of(all);
	channel_send(c, frame, copies);
	if (frame.type <= FRAME_ACK)
		channel_flush(c);
	status_of(all, p)->sent += frame.count;
}
#endif
