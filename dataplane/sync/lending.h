/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_LENDING_H
#define FL_DATAPLANE_SYNC_LENDING_H
/* Carries the statements of lbtables/loans/ on the connections of the copies. The caller has the thread's lock. */
#include "dataplane/sync/channel.h"
#include "lbtables/loans/loans.h"

struct sync_peers;
struct sync_peer;

/* For IPv4 and IPv6. */
struct sync_lending {
	struct loan_facts facts[2];
	uint64_t facts_ms;
	uint64_t scan; /* the last one that the loans have followed */
	struct loans loans[2];
};

/* After each change of the peers, and before any other call. */
void sync_lending_follow_roster(struct sync_peers *all);
/* The loans rest while the facts are older than LOANS_PAUSE_MS. True: the thread must wake. */
bool sync_lending_set_facts(struct sync_peers *all, const struct loan_facts facts[2]);
/* For each frame on the connection from this peer. */
void sync_lending_take(struct sync_peers *all, struct sync_peer *p, const struct frame *frame);
/* The peer has just got the whole table. */
void sync_lending_greet(struct sync_peers *all, const struct sync_peer *p);
/* Does what is due. All copies so far must be queued. */
void sync_lending_work(struct sync_peers *all);
void sync_lending_close(struct sync_peers *all);
#endif
