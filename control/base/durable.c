/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/durable.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "control/base/cleanup.h"

int durable_make_folder(const char *path, mode_t mode)
{
	AUTO_FREE char *copy = strdup(path);

	if (!copy)
		return -ENOMEM;
	for (char *at = copy + 1; (at = strchr(at, '/')); at++) {
		*at = '\0';
		if (mkdir(copy, 0755) < 0 && errno != EEXIST)
			return -errno;
		*at = '/';
	}
	return mkdir(path, mode) < 0 && errno != EEXIST ? -errno : 0;
}

int durable_make_private(const char *path)
{
	const int rc = durable_make_folder(path, 0700);
	struct stat status;

	if (rc < 0)
		return rc;
	/* A read-only disk refuses even a chmod that changes nothing. */
	if (!stat(path, &status) && (status.st_mode & ALLPERMS) == 0700)
		return 0;
	return chmod(path, 0700) < 0 ? -errno : 0;
}

int durable_sync_folder(const char *path)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

void durable_sync_path(const char *path)
{
	AUTO_FREE char *real = realpath(path, NULL);
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

	if (!real || fd < 0)
		return;
	(void)fsync(fd);
	for (char *slash; (slash = strrchr(real, '/')); *slash = '\0') {
		slash[1] = '\0';
		(void)durable_sync_folder(real);
	}
}

int durable_write_all(int fd, const void *bytes, size_t length)
{
	const char *at = bytes;

	while (length) {
		const ssize_t wrote = write(fd, at, length);
		if (wrote < 0 && errno == EINTR)
			continue;
		if (wrote < 0)
			return -errno;
		at += wrote;
		length -= (size_t)wrote;
	}
	return 0;
}

/* One that a crash has left may have any mode. */
static int write_beside(int folder, const char *name, const void *bytes, size_t length, mode_t mode,
			bool sync)
{
	AUTO_FD int fd = -1;
	int rc;

	if (unlinkat(folder, name, 0) < 0 && errno != ENOENT)
		return -errno;
	fd = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	if (fd < 0 || fchmod(fd, mode) < 0) /* whatever the umask takes away */
		return -errno;
	rc = durable_write_all(fd, bytes, length);
	return rc < 0 ? rc : sync && fsync(fd) < 0 ? -errno : 0;
}

static int replace(int folder, const char *name, const void *bytes, size_t length, mode_t mode,
		   bool sync)
{
	char beside[NAME_MAX + 1];
	int rc;

	if ((size_t)snprintf(beside, sizeof(beside), "%s.new", name) >= sizeof(beside))
		return -ENAMETOOLONG;
	rc = write_beside(folder, beside, bytes, length, mode, sync);
	if (!rc && renameat(folder, beside, folder, name) < 0)
		rc = -errno;
	if (rc < 0) {
		unlinkat(folder, beside, 0);
		return rc;
	}
	return sync && fsync(folder) < 0 ? -errno : 0;
}

static int replace_in(const char *path, const char *name, const void *bytes, size_t length,
		      mode_t mode, bool sync)
{
	AUTO_FD int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return folder < 0 ? -errno : replace(folder, name, bytes, length, mode, sync);
}

int durable_write(const char *folder, const char *name, const void *bytes, size_t length,
		  mode_t mode)
{
	return replace_in(folder, name, bytes, length, mode, true);
}

int durable_replace(const char *folder, const char *name, const void *bytes, size_t length,
		    mode_t mode)
{
	return replace_in(folder, name, bytes, length, mode, false);
}

int durable_write_at(int folder, const char *name, const void *bytes, size_t length, mode_t mode)
{
	return replace(folder, name, bytes, length, mode, true);
}

int durable_rename_at(int folder, const char *from, const char *to)
{
	return renameat(folder, from, folder, to) < 0 || fsync(folder) < 0 ? -errno : 0;
}

int durable_remove_at(int folder, const char *name)
{
	/* On a read-only disk, unlinkat fails with EROFS also for a name that is not there. */
	if (fstatat(folder, name, &(struct stat){0}, AT_SYMLINK_NOFOLLOW) < 0 || unlinkat(folder, name, 0) < 0)
		return errno == ENOENT ? 0 : -errno;
	return fsync(folder) < 0 ? -errno : 0;
}

int durable_open_folder(const char *path, const char *name, mode_t mode)
{
	AUTO_FD int parent = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int folder;

	if (parent < 0)
		return -errno;
	if (!mkdirat(parent, name, mode)) {
		if (fsync(parent) < 0)
			return -errno;
	} else if (errno != EEXIST) {
		return -errno;
	}
	folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	return folder < 0 ? -errno : folder;
}

int durable_read_fd(int fd, size_t length_max, char **bytes, size_t *length)
{
	struct stat stat;
	size_t used = 0, room;
	char *buffer;

	if (fstat(fd, &stat) < 0)
		return -errno;
	if (!S_ISREG(stat.st_mode))
		return -EINVAL;
	if ((uint64_t)stat.st_size > length_max)
		return -EFBIG;
	room = (size_t)stat.st_size;
	buffer = malloc(room + 1);
	if (!buffer)
		return -ENOMEM;
	while (used < room) {
		const ssize_t got = read(fd, buffer + used, room - used);
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0) {
			const int rc = -errno;

			explicit_bzero(buffer, used); /* it may be a key */
			free(buffer);
			return rc;
		}
		if (!got)
			break; /* it was cut meanwhile */
		used += (size_t)got;
	}
	buffer[used] = '\0';
	*bytes = buffer;
	*length = used;
	return 0;
}

int durable_read(const char *path, size_t length_max, char **bytes, size_t *length)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

	return fd < 0 ? -errno : durable_read_fd(fd, length_max, bytes, length);
}

int durable_read_at(int folder, const char *name, size_t length_max, char **bytes, size_t *length)
{
	/* Not to hang where somebody has put a fifo. */
	AUTO_FD int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

	if (fd < 0)
		return errno == ELOOP ? -EINVAL : -errno;
	return durable_read_fd(fd, length_max, bytes, length);
}
