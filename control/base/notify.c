/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/notify.h"

#include <limits.h>
#include <linux/close_range.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/* One for the process, as its environment is. */
static struct sockaddr_un supervisor = {.sun_family = AF_UNIX};
static socklen_t supervisor_length; /* 0: there is none */
static bool journal;
static int watchdog_ms;
enum { KEPT_FIRST = 3, KEPT_MAX = 16, KEPT_NAME_SIZE = 64 };
static struct {
	char name[KEPT_NAME_SIZE]; /* "": none, or it was taken */
	int fd;
} kept[KEPT_MAX];

/* What is set for a unit or for its main process, and means something else or nothing to others. */
static const char *const own[] = {"CACHE_DIRECTORY",
				  "CONFIGURATION_DIRECTORY",
				  "CREDENTIALS_DIRECTORY",
				  "DEBUG_INVOCATION",
				  "FDSTORE",
				  "INVOCATION_ID",
				  "JOURNAL_STREAM",
				  "LISTEN_FDNAMES",
				  "LISTEN_FDS",
				  "LISTEN_PID",
				  "LISTEN_PIDFDID",
				  "LOGS_DIRECTORY",
				  "MAINPID",
				  "MAINPIDFDID",
				  "MANAGERPID",
				  "MANAGERPIDFDID",
				  "MEMORY_PRESSURE_WATCH",
				  "MEMORY_PRESSURE_WRITE",
				  "NOTIFY_SOCKET",
				  "PIDFILE",
				  "RUNTIME_DIRECTORY",
				  "STATE_DIRECTORY",
				  "SYSTEMD_EXEC_PID",
				  "TRIGGER_PATH",
				  "TRIGGER_TIMER_MONOTONIC_USEC",
				  "TRIGGER_TIMER_REALTIME_USEC",
				  "TRIGGER_UNIT",
				  "WATCHDOG_PID",
				  "WATCHDOG_USEC"};

static void read_supervisor(const char *path)
{
	const size_t length = path ? strlen(path) : 0;

	if (!length || length >= sizeof(supervisor.sun_path))
		return;
	memcpy(supervisor.sun_path, path, length);
	if (supervisor.sun_path[0] == '@')
		supervisor.sun_path[0] = 0;
	supervisor_length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
}

/* The variable names the journal's stream by device and inode: standard error may be another. */
static bool is_journal(const char *stream)
{
	unsigned long device, inode;
	struct stat stat;

	return stream && sscanf(stream, "%lu:%lu", &device, &inode) == 2 &&
	       !fstat(STDERR_FILENO, &stat) && stat.st_dev == device && stat.st_ino == inode;
}

/* From KEPT_FIRST on, and their names between colons (sd_listen_fds(3)). */
static void read_kept(void)
{
	const char *pid = getenv("LISTEN_PID"), *count = getenv("LISTEN_FDS");
	const char *name = getenv("LISTEN_FDNAMES");

	if (!pid || !count || !name || strtol(pid, NULL, 10) != getpid())
		return;
	for (int i = 0; i < KEPT_MAX && i < strtol(count, NULL, 10); i++) {
		const size_t length = strcspn(name, ":");

		snprintf(kept[i].name, KEPT_NAME_SIZE, "%.*s", (int)length, name);
		kept[i].fd = KEPT_FIRST + i;
		name += length + (name[length] == ':');
	}
}

/* sd_watchdog_enabled(3) */
static void read_watchdog(void)
{
	const char *pid = getenv("WATCHDOG_PID"), *period_us = getenv("WATCHDOG_USEC");
	unsigned long long period_ms;

	if (!period_us || (pid && strtol(pid, NULL, 10) != getpid()))
		return;
	period_ms = strtoull(period_us, NULL, 10) / 1000;
	watchdog_ms = period_ms < INT_MAX ? (int)period_ms : INT_MAX;
}

int notify_watchdog_ms(void)
{
	return watchdog_ms;
}

void notify_open(void)
{
	read_watchdog();
	read_kept();
	read_supervisor(getenv("NOTIFY_SOCKET"));
	journal = is_journal(getenv("JOURNAL_STREAM"));
	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		unsetenv(own[i]);
	close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC);
}

bool notify_has_supervisor(void)
{
	return supervisor_length > 0;
}

bool notify_has_journal(void)
{
	return journal;
}

/* The protocol is one datagram; a library for it would bring more than it takes away. */
void notify_supervisor(const char *state)
{
	const int fd = supervisor_length ? socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;

	if (fd < 0)
		return;
	(void)!sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&supervisor,
		      supervisor_length);
	close(fd);
}

static void send_with(const char *state, int fd)
{
	union {
		struct cmsghdr header;
		char bytes[CMSG_SPACE(sizeof(int))];
	} control = {0};
	struct iovec text = {(char *)(uintptr_t)state, strlen(state)};
	struct msghdr message = {.msg_name = &supervisor,
				 .msg_namelen = supervisor_length,
				 .msg_iov = &text,
				 .msg_iovlen = 1,
				 .msg_control = &control,
				 .msg_controllen = sizeof(control.bytes)};
	const int way = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (way < 0)
		return;
	control.header = (struct cmsghdr){
	    .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof(int))};
	memcpy(CMSG_DATA(&control.header), &fd, sizeof(fd));
	(void)!sendmsg(way, &message, MSG_NOSIGNAL);
	close(way);
}

bool notify_keep(const char *name, int fd)
{
	char state[KEPT_NAME_SIZE + 32];

	snprintf(state, sizeof(state), "FDSTORE=1\nFDNAME=%s", name);
	if (supervisor_length)
		send_with(state, fd);
	return supervisor_length > 0;
}

void notify_drop(const char *name)
{
	char state[KEPT_NAME_SIZE + 32];

	snprintf(state, sizeof(state), "FDSTOREREMOVE=1\nFDNAME=%s", name);
	notify_supervisor(state);
}

int notify_take(const char *prefix, char *rest, size_t rest_size)
{
	const size_t length = strlen(prefix);

	for (int i = 0; i < KEPT_MAX; i++) {
		if (!*kept[i].name || strncmp(kept[i].name, prefix, length) != 0)
			continue;
		snprintf(rest, rest_size, "%s", kept[i].name + length);
		kept[i].name[0] = '\0';
		return kept[i].fd;
	}
	return -1;
}
