/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_PEERS_H
#define FL_DATAPLANE_SYNC_PEERS_H
/* The exchange of copies with all peers, as steps of an event loop. */
#include <poll.h>

#include "dataplane/survival.h"
#include "dataplane/sync/board.h"
#include "dataplane/sync/channel.h"
#include "dataplane/sync/intake.h"
#include "dataplane/sync/lending.h"
#include "dataplane/sync/succession.h"
#include "dataplane/sync_status.h"

enum { SYNC_FROM, SYNC_TO, SYNC_UNPROVEN, SYNC_CHANNELS, SYNC_FDS_MAX = SYNC_CHANNELS * DP_SYNC_NODES_MAX };

struct sync_peer {
	struct channel *channels[SYNC_CHANNELS];
	uint64_t left_ms; /* when the configuration dropped it; 0: it is a member. Such peers come last */
	/* Of the copies from it. */
	uint64_t from_id, dial_ms, acked_ms, renew_ms;
	uint64_t scan, scan_ms, drifted_ms;
	uint64_t offset_ms; /* from its clock to this node's, by its quickest frame; it wraps around */
	bool has_foreign;   /* some were of a foreign service, so they are missing if this node comes to direct that */
	/* Of those to it. */
	uint64_t to_id, acked_scan;
	uint64_t confirmed_ms;      /* when it last acknowledged a new scan */
	uint64_t fitness, revision; /* the values of its frames */
	struct standing_lag lag;    /* this node's revision that it has yet to reach */
	uint64_t entries;           /* in use in its flow table */
	uint32_t mtu;               /* of its uplink */
	uint32_t next_entry;        /* UINT32_MAX: it has had all */
	bool ignores_proofs;        /* it is of a release without enum copy_proof */
};

/* The caller sets the first part, with the port in status, and then calls sync_roster_follow and sync_peers_open. */
struct sync_peers {
	struct copies copies;
	struct dp_sync status;
	struct channel_ends ends;
	struct ip_address address;
	struct sync_board *board;
	struct sync_intake intake;
	struct standing_revision revision; /* the board has it only while this node could serve */
	uint64_t *foreign_services;        /* as in struct dp_mesh; sync_peers_close frees it */
	uint32_t foreign_count;
	bool holds_imports;
	bool table_can_grow; /* so copies wait for room, and are not dropped */

	int listener;
	struct sync_peer at[DP_SYNC_NODES_MAX - 1];
	uint64_t opened_ms;                 /* when the latest peer was added */
	uint64_t scan, scanned_ms, scan_ms; /* the latest one's number and end, and when the next is due */
	uint64_t last_scan, last_scan_ms;   /* before the thread ends; 0: not yet made, not yet wanted */
	uint32_t batched;
	struct copy batch[FRAME_COPIES_MAX];
	struct sync_lending lending;
	struct sync_succession succession;
};

void sync_peers_open(struct sync_peers *all);
void sync_peers_close(struct sync_peers *all);
/* Call it only if the listener is readable: Linux makes a whole socket even for an accept() that finds nobody. */
void sync_peers_accept(struct sync_peers *all);
/* Does what is due. Returns how many descriptors to poll, and for how long. The first is the listener. */
nfds_t sync_peers_work(struct sync_peers *all, struct pollfd fds[SYNC_FDS_MAX], int *timeout_ms);
/* Copies that were dropped may fit now. has_grown: the entries have other indexes; else the services have changed. */
void sync_peers_retry(struct sync_peers *all, bool has_grown);
/* Schedules the last scan. True: all peers have it. */
bool sync_peers_hand_over(struct sync_peers *all);
#endif
