/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_PROBE_H
#define FL_AGENT_CHECKS_PROBE_H
/* A probe is one plan at one destination, however many services ask for it. Pure. */
#include "agent/checks/attempt.h"

struct check_probe {
	struct check_attempt attempt; /* first; has the plan and the destination */
	uint64_t digest;
	unsigned int references; /* by the servers of rosters */
	struct check_health health;
	bool stale; /* the verdict is old, so the next result decides alone */

	/* The scheduler's. Times are of the steady clock. */
	enum { PROBE_NEW, PROBE_IDLE, PROBE_WAITING, PROBE_RUNNING } phase;
	struct check_link *servers;
	struct check_probe *next_waiting;
	size_t heap_index;
	int64_t wake_ns;    /* the next start, or the running attempt's deadline */
	int64_t slot_ns;    /* the next regular start */
	int64_t started_ns; /* of the running attempt, or of the wait for room */
	int64_t stalled_ns; /* the checker's total at that start */

	struct ip_address frontends[]; /* the attempt's */
};

/* Takes over a verdict about the same request and destination. */
void check_probe_inherit(struct check_probe *probe, const struct check_health *health, int64_t now_ms);
/* Counts the attempt's result by rise and fall. True: the state has changed. */
bool check_probe_record(struct check_probe *probe, int64_t now_ms, uint32_t duration_us);
#endif
