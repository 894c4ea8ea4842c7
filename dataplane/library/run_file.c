// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/run_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/machine/fork_close.h"

enum { KEY_BYTES = 16 };

FILE *run_file_open(const char *dir, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	return fopen(path, "re");
}

static int open_lock(const char *dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/daemon.lock", dir);
	return mkdir(dir, 0755) && errno != EEXIST ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

/* Closes the descriptor if another writer has the lock. A handle's lock has no pid. */
static int take_lock(int fd, int command, struct flock lock, struct error *error)
{
	if (!fcntl(fd, command, &lock) || (errno != EAGAIN && errno != EACCES))
		return 0;
	(void)fcntl(fd, F_OFD_GETLK, &lock);
	close(fd);
	if (!lock.l_pid) /* its holder is in another PID namespace */
		return error_set(error, -EBUSY, "another daemon runs on this node, outside this container; stop it first");
	if (lock.l_pid < 0)
		return error_set(error, -EBUSY,
				 "a program that embeds libfairlead drives this node; end it, or close its handle, first");
	return error_set(error, -EBUSY,
			 "another fairleadd (pid %d) runs on this node; end it first, for example with: systemctl stop %s",
			 (int)lock.l_pid, lock.l_type == F_RDLCK ? "fairleadd" : "fairlead-balancer");
}

/* A POSIX lock, because children do not inherit it. Its descriptor stays open. */
int run_file_lock(const char *dir, bool alone, struct error *error)
{
	const int fd = open_lock(dir);

	if (fd < 0) /* forwarding needs no run directory, and its other users report the failure */
		return 0;
	return take_lock(fd, F_SETLK, (struct flock){.l_type = alone ? F_WRLCK : F_RDLCK}, error);
}

/* The lock of an open file, because it also excludes a second handle in this process. */
int run_file_claim(const char *dir, struct error *error)
{
	const int fd = open_lock(dir);

	if (fd < 0)
		return error_set(error, -errno,
				 "cannot open %s/daemon.lock: %s; run as root, and give a run_dir whose parent exists", dir,
				 strerror(errno));
	return take_lock(fd, F_OFD_SETLK, (struct flock){.l_type = F_WRLCK}, error) ?: fork_close_add(fd);
}

/* A child of the caller may still have the descriptor, so closing it is not enough. */
void run_file_release(int fd)
{
	if (fd < 0)
		return;
	(void)fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
	fork_close_now(fd);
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

int run_file_write(const char *dir, const char *name, void (*print)(FILE *file, const void *context), const void *context,
		   struct error *error)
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

int run_file_remove(const char *dir, const char *name, struct error *error)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	if (unlink(path) && errno != ENOENT)
		return error_set(error, -errno, "cannot remove %s: %s", path, strerror(errno));
	return 0;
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
		return error_set(error, -EIO, "cannot draw a key; set \"key\"");
	return run_file_write(dir, "key", print_key, key, error);
}
