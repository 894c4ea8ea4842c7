/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/netns.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "control/base/log.h"

static int enter(bool is_new, int fd)
{
	const int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	int cause;

	if (home < 0 || (is_new ? unshare(CLONE_NEWNET) : setns(fd, CLONE_NEWNET)) == 0)
		return home;
	cause = errno;
	close(home);
	errno = cause;
	return -1;
}

int netns_enter(int fd)
{
	return enter(false, fd);
}

int netns_enter_new(void)
{
	return enter(true, -1);
}

void netns_leave(const int *home)
{
	const int before = errno;

	if (*home < 0)
		return;
	if (setns(*home, CLONE_NEWNET) < 0) {
		log_write(SEVERITY_ERROR, "cannot return to the node's network namespace");
		abort();
	}
	close(*home);
	errno = before;
}
