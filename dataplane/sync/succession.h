/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_SUCCESSION_H
#define FL_DATAPLANE_SYNC_SUCCESSION_H
/* What the node does about its flows when a source moves or a peer is lost: which need a proof, and which a probe. */
#include "dataplane/sync/probes.h"

struct sync_peers;

/* Zeros at first. */
struct sync_succession {
	struct sync_sources sources; /* only the driver changes the list, so it reads that without the lock */
	struct sync_probes probes;
	uint32_t moves;        /* of sync_sources_take, since the last work */
	uint32_t joined_peers; /* a bit for each */
	uint64_t lost_origins; /* likewise */
};

/* Returns when it is due again; UINT64_MAX: only after a change. */
uint64_t sync_succession_work(struct sync_peers *all);
void sync_succession_close(struct sync_succession *succession);
#endif
