// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/run_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEY_BYTES = 16 };

FILE *run_file_open(const char *dir, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	return fopen(path, "re");
}

/* A POSIX lock, because children do not inherit it. Its descriptor stays open. */
int run_file_lock(const char *dir, bool alone, struct error *error)
{
	struct flock lock = {.l_type = alone ? F_WRLCK : F_RDLCK};
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s/daemon.lock", dir);
	fd = mkdir(dir, 0755) && errno != EEXIST ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0) /* forwarding needs no run directory, and its other users report the failure */
		return 0;
	if (!fcntl(fd, F_SETLK, &lock) || (errno != EAGAIN && errno != EACCES))
		return 0;
	(void)fcntl(fd, F_GETLK, &lock);
	close(fd);
	return error_set(error, -EBUSY,
			 "another fairleadd (pid %d) runs on this node; end it first, for example with: systemctl stop %s",
			 (int)lock.l_pid, lock.l_type == F_RDLCK ? "fairleadd" : "fairlead-balancer");
}

static int print_to(const char *path, void (*print)(FILE *file, const void *context), const void *context)
{
	const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
	int err = file ? 0 : -errno;

	if (!file) {
		if (fd >= 0)
			close(fd);
		return err;
	}
	print(file, context);
	if (ferror(file))
		err = errno ? -errno : -EIO;
	return fclose(file) && !err ? -errno : err;
}

int run_file_write(const char *dir, const char *name, void (*print)(FILE *file, const void *context),
		   const void *context, struct error *error)
{
	char path[PATH_MAX], temporary[PATH_MAX + 8];
	int err;

	if (mkdir(dir, 0755) && errno != EEXIST)
		return error_set(error, -errno, "cannot make %s: %s", dir, strerror(errno));
	snprintf(path, sizeof(path), "%s/%s", dir, name);
	snprintf(temporary, sizeof(temporary), "%s.new", path);
	err = print_to(temporary, print, context);
	if (!err && rename(temporary, path))
		err = -errno;
	if (!err)
		return 0;
	unlink(temporary);
	return error_set(error, err, "cannot write %s: %s", path, strerror(-err));
}

static void print_key(FILE *file, const void *key)
{
	fwrite(key, KEY_BYTES, 1, file);
}

int run_file_key(const char *dir, uint8_t key[16], struct error *error)
{
	FILE *file = run_file_open(dir, "key");
	const bool found = file && fread(key, KEY_BYTES, 1, file) == 1;

	if (!file && errno != ENOENT)
		return error_set(error, -errno, "cannot read %s/key: %s", dir, strerror(errno));
	if (file)
		fclose(file);
	if (found)
		return 0;
	if (getrandom(key, KEY_BYTES, 0) != KEY_BYTES)
		return error_set(error, -EIO, "cannot draw a key; add \"key\" to the file");
	return run_file_write(dir, "key", print_key, key, error);
}
