/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_EVENTS_TRACKER_H
#define FL_LBTABLES_EVENTS_TRACKER_H
/*
 * Makes one report of each flow, at its end, for the services that have a log. Pure; one thread.
 *
 * Events tell of a beginning, a close and a reset. A flow that ends in silence has no packet that could report it, so the tracker
 * also looks each open flow up in the table, again and again. That also finds the ends whose events it has missed.
 */
#include "lbtables/events/open_flows.h"
#include "lbtables/events/report.h"

/* The caller sets the first part and flows.secret, and zeroes the rest. */
struct tracker {
	struct lb_tables *tables;
	void (*report)(void *context, const struct flow_report *report);
	bool (*is_copy)(void *context, uint32_t index); /* has only a peer seen this entry's last packet? May be NULL */
	void *context;

	struct open_flows flows;
	uint32_t next;     /* the flow that the present round looks at next; 0: no round is under way */
	uint64_t round_ns; /* when that began */
};

void tracker_take(struct tracker *tracker, const struct flow_event *events, uint32_t count);
/* Looks at up to so many flows, and at none more than once a second. The caller must have taken all events up to now. */
void tracker_look(struct tracker *tracker, uint32_t count, uint64_t now_ns);
/* Follows the node's own open flows that it does not know, because they are older than the daemon or their service's log. */
void tracker_adopt(struct tracker *tracker, uint32_t first_group, uint32_t count);
void tracker_free(struct tracker *tracker);
#endif
