/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_PACE_H
#define FL_DATAPLANE_LIBRARY_PACE_H
/*
 * Paces writes that events cause. The first runs at once. The next one waits PACE_FACTOR times its CPU time, so a flapping
 * server or address costs a twentieth of a core.
 */
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/clock.h"

enum { PACE_FACTOR = 19, PACE_MIN_MS = 20, PACE_MAX_MS = 1000 };

struct pace {
	int64_t began_us, ends_ms;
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
	const int64_t ms = (pace_clock_us(CLOCK_THREAD_CPUTIME_ID) - pace->began_us) * PACE_FACTOR / 1000;

	pace->ends_ms = pace_clock_us(CLOCK_MONOTONIC) / 1000 + (failed || ms > PACE_MAX_MS ? PACE_MAX_MS
								 : ms < PACE_MIN_MS         ? PACE_MIN_MS
											    : ms);
}
#endif
