/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_PACE_H
#define FL_DATAPLANE_LIBRARY_PACE_H
/*
 * Paces writes that events cause. Each one owes a pause of PACE_FACTOR times its CPU time, so a flapping server or address costs
 * a twentieth of a core. Pauses of up to PACE_BURST_MS may be put off: a rolling restart needs a few writes in a row.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>

#include "dataplane/clock.h"

enum { PACE_FACTOR = 19, PACE_MIN_MS = 20, PACE_MAX_MS = 1000, PACE_BURST_MS = 2000 };

struct pace {
	int64_t began_us, ends_ms;
	int64_t owes_until_ms;
};

static inline int64_t pace_clock_us(clockid_t clock)
{
	return (int64_t)(dp_clock_ns(clock) / 1000);
}

/* 0: a write may begin. */
static inline int pace_left_ms(const struct pace *pace)
{
	const int64_t left_ms = pace->ends_ms - pace_clock_us(CLOCK_MONOTONIC) / 1000;

	return left_ms > 0 ? (int)left_ms : 0;
}

static inline void pace_begin(struct pace *pace)
{
	pace->began_us = pace_clock_us(CLOCK_THREAD_CPUTIME_ID);
}

static inline void pace_end(struct pace *pace, bool failed)
{
	const int64_t used_us = pace_clock_us(CLOCK_THREAD_CPUTIME_ID) - pace->began_us;
	const int64_t owed_ms = used_us / 1000 + MIN(used_us * PACE_FACTOR / 1000, PACE_MAX_MS);
	const int64_t now_ms = pace_clock_us(CLOCK_MONOTONIC) / 1000;

	pace->owes_until_ms = MAX(pace->owes_until_ms, now_ms - used_us / 1000) + owed_ms;
	/* A caller may write without waiting, and no pause is to be longer for that. */
	pace->owes_until_ms = MIN(pace->owes_until_ms, now_ms + PACE_BURST_MS + PACE_MAX_MS);
	if (failed)
		pace->ends_ms = now_ms + PACE_MAX_MS;
	else
		pace->ends_ms = MAX(pace->owes_until_ms - PACE_BURST_MS, now_ms + PACE_MIN_MS);
}
#endif
