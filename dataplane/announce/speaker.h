/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_SPEAKER_H
#define FL_DATAPLANE_ANNOUNCE_SPEAKER_H
/*
 * Runs one family's election and sends its frames. It has a thread of its own, because a takeover
 * must not wait for an apply, and the death of a node causes applies.
 */
#include "dataplane/announce/pinned.h"
#include "dataplane/announce/survey.h"
#include "dataplane/sync/board.h"
#include "lbtables/announce/election.h"
#include "lbtables/director/lb_director_types.h"

struct speaker;

/*
 * queue: the map of struct lb_heard. It and the table must outlive the speaker. events: an epoll set, which wakes when the node
 * has gained or lost an address. 0 or a negative errno.
 */
int speaker_start(struct pinned_announce pinned, int queue, int events, struct speaker **out);
void speaker_stop(struct speaker *speaker); /* NULL is fine */
/* The epoll set stays awake until this call. */
void speaker_take_event(struct speaker *speaker);
/* Hold the lock to use the election, or to change the table's entries. */
struct election *speaker_lock(struct speaker *speaker);
void speaker_unlock(struct speaker *speaker);

/* What the thread shares with others. The last two may be NULL. */
struct speaker_shares {
	struct survey_targets targets;
	struct sync_board *board;
	uint32_t *place_be;           /* IPv4's speaker writes it, and IPv6's follows it */
	struct lb_director *director; /* learns of a takeover before the neighbours do */
};
/* With the lock, once the election has its facts. The thread rests until the first call. */
void speaker_share(struct speaker *speaker, struct speaker_shares shares);
#endif
