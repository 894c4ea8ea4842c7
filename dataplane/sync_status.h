/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_STATUS_H
#define FL_DATAPLANE_SYNC_STATUS_H
/* How the node's flows are copied (docs/failover.md): one record, pinned as <pin_dir>/sync. The values are pinned too. */
#include "lbtables/director/lb_director_types.h"
#include "lbtables/ip_address.h"

enum { DP_SYNC_NODES_MAX = LB_POOL_SHARES_MAX };

enum dp_sync_state { DP_SYNC_UNREACHABLE, DP_SYNC_REFUSES, DP_SYNC_WRONG_KEY, DP_SYNC_COPYING, DP_SYNC_CURRENT };

struct dp_sync_peer {
	struct ip_address address;
	uint32_t vtep_be;
	uint8_t state;      /* of the copies from it */
	bool is_subscribed; /* it gets this node's */
	bool is_down;       /* by the configuration */
	bool is_incomplete; /* this connection has had copies that were dropped */
	uint64_t lag_ms;    /* the age of its last scan that this node has whole */
	uint64_t sent, received;
	uint64_t full, unknown, slow; /* dropped copies: the first two from it, the last for it */
};

struct dp_sync {
	uint64_t written_ms, rejected;
	int32_t error; /* of the listening socket or the tables */
	uint32_t peer_count;
	uint16_t port;
	bool awaits_flows;
	struct dp_sync_peer peers[DP_SYNC_NODES_MAX - 1];
};

/* False: the node copies no flows. written_ms is 0 while no daemon runs. pin_dir may be NULL. */
bool dp_sync_read(const char *pin_dir, struct dp_sync *out);
/* Completes a sentence that begins with the peer. */
const char *dp_sync_state_text(enum dp_sync_state state);
#endif
