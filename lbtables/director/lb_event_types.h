/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_EVENT_TYPES_H
#define FL_LBTABLES_DIRECTOR_LB_EVENT_TYPES_H
/*
 * The ring of flow events, which all CPUs write (lb_event.h) and any number of readers follow (lbtables/events/reader.h).
 *
 *   head --> slots[head % LB_EVENT_SLOTS]
 *
 * A writer never waits for a reader: it overwrites the oldest event, and a reader that was too slow learns how many it has missed.
 */
#include "lbtables/director/lb_director_types.h"

enum { LB_EVENT_SLOTS = 1 << 16 }; /* a third of a second at 50,000 connections a second, with copies and a log */

enum lb_event_type {
	LB_EVENT_NONE,
	LB_EVENT_OPENED,       /* detail: enum lb_opening */
	LB_EVENT_CHANGED,      /* a state; detail: the flags of the old word */
	LB_EVENT_REFUSED,      /* the entry has only its key; detail: reason << LB_EVENT_REASON_SHIFT | pool */
	LB_EVENT_CLIENT_SPOKE, /* on an unproven flow (lb_proof.h) */
	LB_EVENT_SERVER_SPOKE, /* likewise; the entry is the reply's */
	LB_EVENT_ADDRESSES,    /* the IPv6 ones of the event before it */
};
enum { LB_EVENT_REASON_SHIFT = 16 };
enum lb_opening { LB_OPENING_FIRST, LB_OPENING_RETRY, LB_OPENING_ADOPTION /* of a connection that has begun elsewhere */ };

/*
 *   trailer  63        32 31      8 7          6     0
 *            | position  | detail  | followed | type |     followed: by LB_EVENT_ADDRESSES
 */
struct lb_event {
	union {
		struct lb_conn conn; /* the client's entry, as the event has left it */
		struct lb_conn6 whole;
	};
	uint64_t time_ns; /* CLOCK_MONOTONIC; 0 if only the copies want the event */
	uint64_t trailer; /* written last */
};
_Static_assert(sizeof(struct lb_event) == 48, "the ring is pinned");
enum { LB_EVENT_TYPE_MASK = 0x7f, LB_EVENT_FOLLOWED = 0x80, LB_EVENT_DETAIL_SHIFT = 8 };

/* Who reads. A pool with a log has LB_EVENTS_FOR_LOG whatever the ring says. */
enum { LB_EVENTS_FOR_COPIES = 1 << 0, LB_EVENTS_FOR_LOG = 1 << 1, LB_EVENTS_FOR_CALLER = 1 << 2 };

/* Packets write only the second cache line and the slots. */
struct lb_events {
	uint32_t readers; /* LB_EVENTS_FOR_* */
	uint32_t reserved[15];
	uint64_t head;
	uint32_t is_awaited; /* the copies' thread sleeps, and the next writer must wake it */
	uint32_t reserved_too[13];
	uint64_t log_position; /* so that the next daemon goes on from there */
	uint64_t reserved_last[7];
	struct lb_event slots[LB_EVENT_SLOTS];
};
#endif
