/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CLOCK_H
#define FL_DATAPLANE_CLOCK_H
#include <stdint.h>
#include <time.h>

static inline uint64_t dp_clock_ns(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* Monotonic. */
static inline uint64_t dp_now_ms(void)
{
	return dp_clock_ns(CLOCK_MONOTONIC) / 1000000;
}
#endif
