// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/connection_log/destination.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "dataplane/connection_log.h"

enum { WAIT_MS = 100 };

/* As sd_journal_stream_fd(3): the identifier, no unit, priority info, and four switches. Each line is an entry from then on. */
static int open_journal(void)
{
	static const char header[] = "fairlead-connections\n\n6\n0\n0\n0\n0\n";
	const struct sockaddr_un address = {AF_UNIX, "/run/systemd/journal/stdout"};
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int err;

	if (fd < 0)
		return -errno;
	if (!connect(fd, (const struct sockaddr *)&address, sizeof(address)) && write(fd, header, sizeof(header) - 1) > 0)
		return fd;
	err = -errno;
	close(fd);
	return err;
}

static int open_file(const char *path)
{
	const int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0640);

	return fd < 0 ? -errno : fd;
}

static bool has_moved(const struct destination *to)
{
	struct stat now;

	return stat(to->name, &now) || now.st_dev != to->opened.st_dev || now.st_ino != to->opened.st_ino;
}

int destination_follow(struct destination *to)
{
	const bool is_journal = !strcmp(to->name, DP_LOG_JOURNAL);
	int fd;

	if (to->fd >= 0 && (is_journal || to->begun || !has_moved(to)))
		return 0;
	fd = is_journal ? open_journal() : open_file(to->name);
	destination_close(to);
	if (fd < 0)
		return fd;
	to->fd = fd;
	return fstat(fd, &to->opened) ? -errno : 0;
}

/* A pipe may have other writers, and mixes only writes above PIPE_BUF. */
static size_t piece_of(const struct destination *to, const char *lines, size_t size)
{
	const char *last = S_ISFIFO(to->opened.st_mode) && size > PIPE_BUF ? memrchr(lines, '\n', PIPE_BUF) : NULL;

	return last ? (size_t)(last + 1 - lines) : size;
}

/* A full disk takes the front of a line, which would spoil the next one too. */
static void take_back_begun_line(const struct destination *to)
{
	struct stat now;

	if (to->begun && S_ISREG(to->opened.st_mode) && !fstat(to->fd, &now) && now.st_size >= (off_t)to->begun)
		(void)!ftruncate(to->fd, now.st_size - (off_t)to->begun);
}

ssize_t destination_write(struct destination *to, const char *lines, size_t size)
{
	const ssize_t written = write(to->fd, lines, piece_of(to, lines, size));
	const int err = -errno;
	const char *last;

	if (written < 0 && err == -EAGAIN) {
		poll(&(struct pollfd){to->fd, POLLOUT, 0}, 1, WAIT_MS);
		return 0;
	}
	if (written < 0) {
		take_back_begun_line(to);
		destination_close(to);
		return err;
	}
	last = memrchr(lines, '\n', (size_t)written);
	to->begun = last ? (size_t)(lines + written - last - 1) : to->begun + (size_t)written;
	return written;
}

void destination_close(struct destination *to)
{
	if (to->fd >= 0)
		close(to->fd);
	to->fd = -1;
	to->begun = 0;
}
