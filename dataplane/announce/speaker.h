/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_SPEAKER_H
#define FL_DATAPLANE_ANNOUNCE_SPEAKER_H
/*
 * Runs announce_tick and sends its frames. It has a thread of its own, because a takeover
 * must not wait for an apply, and the death of a node causes applies.
 */
#include "dataplane/announce/pinned.h"
#include "lbtables/announce/announce.h"
#include "lbtables/director/lb_director_types.h"

struct speaker;

/* The table must outlive it. 0 or a negative errno. */
int speaker_start(struct pinned_announce pinned, struct speaker **out);
void speaker_stop(struct speaker *speaker); /* NULL is fine */
/* Hold the lock to change the table's entries or readiness. */
void speaker_lock(struct speaker *speaker);
void speaker_unlock(struct speaker *speaker);
/* With the lock: the entry has another address or interface now. */
void speaker_reset(struct speaker *speaker, uint32_t entry);

/* What the node's flows demand of the election. The pointers may be NULL. */
struct speaker_rules {
	bool is_tied, is_waiting;     /* as in struct announce_state */
	uint8_t *place;               /* IPv4's speaker writes it, and IPv6's follows it */
	struct lb_director *director; /* learns of a takeover before the neighbours do */
};
/* With the lock. */
void speaker_set_rules(struct speaker *speaker, struct speaker_rules rules);
#endif
