/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * To be preloaded (LAB_LATE=1): what a busy machine does once in a hundred runs happens in each. A
 * daemon hears of things later than others do, its disk is slow, and a server listens well after it
 * was started. A test that fails then has taken one state for another, which usually comes with it.
 */
#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Well below the silence after which a node is suspect. */
enum { TURN_US_MAX = 60000, TURNS_ONE_IN = 4, SYNC_US_MAX = 80000, LISTEN_US_MAX = 800000 };

static unsigned int draw(unsigned int below)
{
	unsigned int number = 0;

	(void)!getrandom(&number, sizeof(number), 0);
	return number % below;
}

static bool is_program(const char *name)
{
	return strcmp(program_invocation_short_name, name) == 0;
}

/* Only where it would have slept: a daemon that has work keeps its pace. */
int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
	int count = epoll_pwait(epfd, events, maxevents, 0, NULL);

	if (count != 0 || timeout == 0)
		return count;
	count = epoll_pwait(epfd, events, maxevents, timeout, NULL);
	if (count > 0 && is_program("fairleadd") && draw(TURNS_ONE_IN) == 0)
		usleep(draw(TURN_US_MAX));
	return count;
}

/* Raft's log. A command is answered after one write; what follows from it takes several more. */
int fdatasync(int fildes)
{
	if (is_program("fairleadd"))
		usleep(draw(SYNC_US_MAX));
	return (int)syscall(SYS_fdatasync, fildes);
}

int listen(int fd, int n)
{
	static bool was_late;

	if (!was_late && is_program("nginx"))
		usleep(draw(LISTEN_US_MAX));
	was_late = true;
	return (int)syscall(SYS_listen, fd, n);
}
