/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/process.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"

/* After a call that failed: -ESRCH, unless the failure says nothing of the process. */
static int gone_or_unknown(void)
{
	return durable_is_transient(-errno) ? -errno : -ESRCH;
}

/* Files of /proc have no size: read until they end. */
static int read_small(const char *path, char *text, size_t size)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t used = 0;
	ssize_t got = 0;

	if (fd < 0)
		return gone_or_unknown();
	while (used < size - 1 && (got = read(fd, text + used, size - 1 - used)) > 0)
		used += (size_t)got;
	text[used] = '\0';
	return got < 0 ? gone_or_unknown() : 0;
}

int process_identify(int pid, struct process_id *out)
{
	struct process_id id = {.pid = pid};
	char path[32], text[1024];
	const char *at;
	int rc;

	snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	rc = read_small(path, text, sizeof(text));
	if (rc < 0)
		return rc;
	/* The second field is the program's name and may hold anything; the last ")" ends it. */
	at = strrchr(text, ')');
	if (!at ||
	    sscanf(at + 1,
		   " %*c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s "
		   "%" SCNu64,
		   &id.start_ticks) != 1)
		return -ESRCH;
	rc = read_small("/proc/sys/kernel/random/boot_id", text, sizeof(id.boot_id));
	if (rc < 0)
		return rc;
	text[strcspn(text, "\n")] = '\0';
	memcpy(id.boot_id, text, strlen(text) + 1);
	*out = id;
	return 0;
}

int process_open(const struct process_id *id)
{
	AUTO_FD int fd = (int)syscall(SYS_pidfd_open, id->pid, 0);
	struct process_id now;
	int rc;

	if (fd < 0)
		return gone_or_unknown();
	/* In this order: what the descriptor stands for cannot change any more when it is looked
	 * at. */
	rc = process_identify(id->pid, &now);
	if (rc < 0)
		return rc;
	if (now.start_ticks != id->start_ticks || strcmp(now.boot_id, id->boot_id) != 0)
		return -ESRCH;
	return steal_fd(&fd);
}

int process_signal(int pidfd, int number)
{
	return syscall(SYS_pidfd_send_signal, pidfd, number, NULL, 0) < 0 ? -errno : 0;
}

static bool has_arguments(const char *pid, const char *first, const char *second)
{
	char path[64], text[4096];
	const char *at, *end = text + sizeof(text);

	snprintf(path, sizeof(path), "/proc/%.20s/cmdline", pid);
	memset(text, 0, sizeof(text));
	if (read_small(path, text, sizeof(text)) < 0)
		return false;
	at = text + strlen(text) + 1;
	if (at >= end || strcmp(at, first) != 0)
		return false;
	at += strlen(at) + 1;
	return at < end && !strcmp(at, second);
}

int process_find(const char *first, const char *second)
{
	AUTO_DIR DIR *dir = opendir("/proc");
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9' &&
		    has_arguments(entry->d_name, first, second))
			return atoi(entry->d_name);
	}
	return 0;
}

enum { DEPTH_MAX = 8 };

/* Parents first: who is dead has no further children. */
static void end_children(int pid, int depth)
{
	char path[64], text[4096], *at = text, *end;
	long child;

	snprintf(path, sizeof(path), "/proc/%d/task/%d/children", pid, pid);
	if (depth == DEPTH_MAX || read_small(path, text, sizeof(text)) < 0)
		return;
	for (; (child = strtol(at, &end, 10)) > 0; at = end) {
		kill((pid_t)child, SIGKILL);
		end_children((int)child, depth + 1);
	}
}

void process_end_all(int pid)
{
	if (pid <= 0)
		return;
	/* One that goes on would end with the first of them, and those that are left would be nobody's. */
	kill(pid, SIGSTOP);
	/* Those that lost their parent are the process's own by the next pass. */
	for (int i = 0; i < DEPTH_MAX; i++)
		end_children(pid, 0);
	kill(pid, SIGKILL);
}
