// SPDX-License-Identifier: BSD-2-Clause
/* Preloaded into a program: it is always FIXED_CLOCK there (seconds since 1970), so that what was
 * said "2 minutes ago" is said so again. */
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

int clock_gettime(clockid_t clock, struct timespec *at)
{
	static int (*real)(clockid_t clock, struct timespec * at);
	const char *fixed = getenv("FIXED_CLOCK");
	const double seconds = fixed ? strtod(fixed, NULL) : 0;

	if (clock == CLOCK_REALTIME && fixed) {
		at->tv_sec = (time_t)seconds;
		at->tv_nsec = (long)((seconds - (double)at->tv_sec) * 1e9);
		return 0;
	}
	if (!real)
		*(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
	return real(clock, at);
}
