/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_SPEAKER_H
#define FL_DATAPLANE_ANNOUNCE_SPEAKER_H
/*
 * Runs both families' elections and sends their frames. It has a thread of its own, because a takeover
 * must not wait for an apply, and the death of a node causes applies.
 */
#include "dataplane/announce/pinned.h"
#include "dataplane/announce/survey.h"
#include "dataplane/sync/board.h"
#include "lbtables/announce/election.h"
#include "lbtables/director/lb_director_types.h"

struct speaker;

/* events: an epoll set, which wakes when the node has gained or lost an address. 0 or a negative errno. */
int speaker_start(int events, struct speaker **out);
void speaker_stop(struct speaker *speaker);
/* The epoll set stays awake until this call. */
void speaker_take_event(struct speaker *speaker);

/* queue: the map of struct lb_heard. It and the table must last until the family is removed. 0 or -ENOMEM. */
int speaker_add_family(struct speaker *speaker, struct pinned_announce pinned, int queue);
void speaker_remove_family(struct speaker *speaker, bool ipv6);

/* Hold the lock to use a family's election, or to change its table's entries. */
struct election *speaker_lock(struct speaker *speaker, bool ipv6);
void speaker_unlock(struct speaker *speaker);

/* What the thread shares with others. */
struct speaker_shares {
	struct survey_targets targets;
	struct sync_board *board;
	struct lb_director *director; /* learns of a takeover before the neighbours do; may be NULL */
	bool ties_families, announces_ipv6_first;
};
/* With the lock, once the election has its facts. It rests until the first call. */
void speaker_share(struct speaker *speaker, bool ipv6, struct speaker_shares shares);
/* Without the lock. The new director learns all that the thread has told the former one. */
void speaker_follow_director(struct speaker *speaker, struct lb_director *director);
#endif
