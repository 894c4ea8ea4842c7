/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Preloaded into a daemon: its clocks are off by what the file MOVED_CLOCK says at the time, two numbers of 64 bits:
 * seconds by which the machine's date is, and seconds that have passed besides.
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *moved;

__attribute__((constructor)) static void open_file(void)
{
	const char *path = getenv("MOVED_CLOCK");
	const int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	void *at = fd < 0 ? MAP_FAILED : mmap(NULL, 2 * sizeof(*moved), PROT_READ, MAP_SHARED, fd, 0);

	if (at != MAP_FAILED)
		moved = at;
	if (fd >= 0)
		close(fd);
}

int clock_gettime(clockid_t clock, struct timespec *at)
{
	const int rc = (int)syscall(SYS_clock_gettime, clock, at);

	if (!rc && moved && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
		at->tv_sec += moved[0];
	else if (!rc && moved && (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE))
		at->tv_sec += moved[1];
	return rc;
}

time_t time(time_t *out)
{
	struct timespec now = {0};

	clock_gettime(CLOCK_REALTIME, &now);
	if (out)
		*out = now.tv_sec;
	return now.tv_sec;
}

int gettimeofday(struct timeval *restrict at, void *restrict zone)
{
	struct timespec now = {0};

	(void)zone;
	clock_gettime(CLOCK_REALTIME, &now);
	*at = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
	return 0;
}
