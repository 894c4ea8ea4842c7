/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_CLOCK_H
#define FL_CONTROL_BASE_CLOCK_H
/* The machine's clocks. The wall clock says when; it may jump, so the steady one says how long. */
#include <time.h>

#include "control/base/nanoseconds.h"

static inline int64_t clock_read_ns(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return now.tv_sec * NS_PER_S + now.tv_nsec;
}

/* Since 1970. */
static inline int64_t clock_wall_ns(void)
{
	return clock_read_ns(CLOCK_REALTIME);
}

static inline int64_t clock_steady_ns(void)
{
	return clock_read_ns(CLOCK_MONOTONIC);
}

static inline int64_t clock_steady_ms(void)
{
	return clock_steady_ns() / NS_PER_MS;
}
#endif
