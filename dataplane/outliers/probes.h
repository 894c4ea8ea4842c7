/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_PROBES_H
#define FL_DATAPLANE_OUTLIERS_PROBES_H
/* The probes of all watched backends: which ones run, and how many at once. Their results go to each backend's rule. */
#include "dataplane/outliers/watched.h"

struct probes {
	const struct watched_list *watched;
	const struct outliers_inside *inside;
	int events;        /* the caller's epoll set */
	size_t count;      /* of those that run */
	uint32_t turn;     /* for the source ports: two services' probes of one server must not share one */
	uint32_t sequence; /* of all raw SYNs, because an earlier one's half-open socket answers no other number */
	struct raw_taps taps;
	bool has_probed; /* since probes_close_idle_taps */
};

/* Hands the answers from the taps to their probes. Returns whether there were any. */
bool probes_take_answers(struct probes *probes);
/* Advances the running probes. begins: also starts those that are due. view may be NULL. */
void probes_work(struct probes *probes, const struct dp_view *view, bool begins, int64_t now_ms);
/* Probes a closed server, unless it has just been. The result goes to its stand_in. */
void probes_ask_closed(struct probes *probes, const struct dp_view *view, struct watched *w, int64_t now_ms);
/* Cancels this backend's probe, if it has one. */
void probes_end(struct probes *probes, struct watched *w);
/* Closes the taps if no probe has run since the last call. */
void probes_close_idle_taps(struct probes *probes);
#endif
