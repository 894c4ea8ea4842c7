/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_DISPATCHER_PRESENCE_H
#define FL_CONTROL_DISPATCHER_PRESENCE_H
/*
 * Whether a node is there, judged by when it was heard of, and what the store says of it then.
 *
 *        heard            3.5 heartbeats, or its connection is lost          DISPATCHER_DOWN_MS
 *   HERE <---- (any) ----> SUSPECT: its daemon is away ----> DOWN: its tasks are made elsewhere
 *
 * The leader probes the machine of a late daemon, early enough to have the answer by the time the
 * node is suspect. A machine that answers still forwards, so its tasks keep their share of the
 * rings, and it is down only after PRESENCE_PATIENCE times as long. A machine that does not answer
 * is silent, and gets no new connections. The probes of a down node go on until it is silent,
 * because its tasks are a service's last resort (control/mesh/table.h).
 *
 * Pure: times are given, in ms of any one clock.
 */
#include <stdbool.h>
#include <stdint.h>

#include "control/proto/objects.pb-c.h"

enum presence { PRESENCE_HERE, PRESENCE_SUSPECT, PRESENCE_DOWN };
enum {
	PRESENCE_PATIENCE = 5,
	PRESENCE_PROBE_MS = 500, /* between two probes of a machine */
	PRESENCE_TRUST_MS = PRESENCE_PROBE_MS * 5 / 2,
};

/* From when on it is what. */
struct presence_times {
	int64_t probe;  /* the machine is probed */
	int64_t silent; /* neither daemon nor machine has answered for too long */
	int64_t suspect, down;
	int64_t latest; /* down, whatever its machine answers */
	bool left;      /* it has said that it goes */
};

/* period: of its heartbeats; down: how long it may be silent, but not less than four of them. */
static inline void presence_heard(struct presence_times *times, int64_t period, int64_t down,
				  int64_t now)
{
	times->left = false;
	times->probe = now + period * 2;
	times->suspect = times->silent = now + period * 7 / 2;
	times->down = now + (down > period * 9 / 2 ? down : period * 9 / 2);
	times->latest = now + (times->down - now) * PRESENCE_PATIENCE;
}

/* Its connection has closed, which says nothing about its machine. */
static inline void presence_lost(struct presence_times *times, int64_t down, int64_t now)
{
	times->probe = times->suspect = now;
	times->down = now + down;
	times->latest = now + down * PRESENCE_PATIENCE;
}

/* The first probe goes out. The machine gets a round trip's time, even if the leader is late. */
static inline void presence_probing(struct presence_times *times, int64_t period, int64_t now)
{
	if (times->silent < now + period * 3 / 2)
		times->silent = now + period * 3 / 2;
}

/* Its machine answers. It stays trusted through one lost probe. */
static inline void presence_answered(struct presence_times *times, int64_t down, int64_t now)
{
	const int64_t later = now + down < times->latest ? now + down : times->latest;

	if (later > times->down)
		times->down = later;
	if (times->silent < now + PRESENCE_TRUST_MS)
		times->silent = now + PRESENCE_TRUST_MS;
}

/* The node is down although its machine has answered throughout, and still does. */
static inline bool presence_has_outlasted(const struct presence_times *times, int64_t now)
{
	return times->latest <= now && now < times->silent;
}

/* It has said that it goes. */
static inline void presence_left(struct presence_times *times, int64_t now)
{
	times->probe = times->silent = times->suspect = times->down = times->latest = now;
	times->left = true;
}

/* The leader's own machine needs no probe: this code runs on it. Only leaving takes it down. */
static inline void presence_own(struct presence_times *times, int64_t down, int64_t now)
{
	if (!times->left)
		times->probe = times->silent = times->down = times->latest = now + down;
}

/* Who looks has been asleep itself: nobody is to blame for what was not heard meanwhile. */
static inline void presence_excuse(struct presence_times *times, int64_t slept)
{
	times->probe += slept;
	times->silent += slept;
	times->suspect += slept;
	times->down += slept;
	times->latest += slept;
}

/* Whether `at` has come. If not, *next is lowered to it. */
static inline bool presence_is_due(int64_t at, int64_t now, int64_t *next)
{
	if (now < at && at < *next)
		*next = at;
	return now >= at;
}

/* *next is lowered to when that changes by itself. */
static inline enum presence presence_at(const struct presence_times *times, int64_t now,
					int64_t *next)
{
	if (presence_is_due(times->down, now, next))
		return PRESENCE_DOWN;
	return presence_is_due(times->suspect, now, next) ? PRESENCE_SUSPECT : PRESENCE_HERE;
}

/* -- in the store */

/* What a node has told in this session; NULL: it has not. */
struct presence_words {
	Fl__NodeDescription *description;
	const char *address; /* without port */
	char *refusal;       /* why it got no session */
};

struct presence_draft {
	Fl__Node node;
	Fl__NodeStatus status;
	Fl__NodeDescription description;
};
/* What the store is to say in place of `node`, which is another if this returns 1; 0: nothing;
 * -ENOMEM. A suspect node is as it was. The draft lends its parts from all that it is given. */
int presence_write(const Fl__Node *node, enum presence presence, const struct presence_words *words,
		   struct presence_draft *draft);
#endif
