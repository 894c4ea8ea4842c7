/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/files/rootfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/rooted.h"

static int make_folders(const char *folder, char **merged)
{
	static const char *const names[] = {"upper", "work", "merged"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		AUTO_FREE char *path = NULL;
		if (asprintf(&path, "%s/%s", folder, names[i]) < 0)
			return -ENOMEM;
		if ((mkdir(path, 0755) < 0 && errno != EEXIST) || chmod(path, 0755) < 0)
			return -errno;
		if (i == 2)
			*merged = steal_ptr(&path);
	}
	return 0;
}

struct mount_job {
	const char *where, *merged, *options;
	int rc;
};

/* In a child that shares our memory, while the thread that made it waits: system calls alone. */
static int mount_in(void *arg)
{
	struct mount_job *job = arg;

	job->rc =
	    chdir(job->where) < 0 || mount("overlay", job->merged, "overlay", 0, job->options) < 0
		? -errno
		: 0;
	return 0;
}

/*
 * As vfork has it, but on a stack of its own: a real fork copies the page tables of all threads,
 * each of which then faults on what it writes to. A signal meanwhile would find two processes with
 * one memory.
 */
static int run_beside(struct mount_job *job)
{
	_Alignas(16) char stack[32 << 10];
	sigset_t all, before;
	pid_t child;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	child = clone(mount_in, stack + sizeof(stack), CLONE_VM | CLONE_VFORK | SIGCHLD, job);
	if (child < 0)
		job->rc = -errno;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
		;
	return job->rc;
}

int rootfs_mount(const char *folder, const char *layers_folder, const char *lower,
		 struct error *error)
{
	AUTO_FREE char *merged = NULL, *options = NULL;
	int rc = make_folders(folder, &merged);
	struct mount_job job;

	if (rc < 0)
		return error_set(error, rc, "%s: %s", folder, strerror(-rc));
	/* An image of no layers has an empty root; overlayfs wants one folder below, and work/ is
	 * one. */
	if (asprintf(&options, "lowerdir=%s%s%s,upperdir=%s/upper,workdir=%s/work", lower,
		     *lower ? "" : folder, *lower ? "" : "/merged", folder, folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	if (strlen(options) >= (size_t)sysconf(_SC_PAGESIZE))
		return error_set(error, -ENAMETOOLONG,
				 "%s: the path is too long to mount %zu bytes of layers", folder,
				 strlen(lower));
	job = (struct mount_job){.where = layers_folder, .merged = merged, .options = options};
	rc = run_beside(&job);
	return rc ? error_set(error, rc, "cannot mount the container's root at %s: %s", merged,
			      strerror(-rc))
		  : 0;
}

bool rootfs_is_mounted(const char *folder)
{
	AUTO_FREE char *merged = NULL;
	struct statx stat;

	if (asprintf(&merged, "%s/merged", folder) < 0) {
		merged = NULL;
		return false;
	}
	return !statx(AT_FDCWD, merged, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, 0, &stat) &&
	       (stat.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

int rootfs_unmount(const char *folder)
{
	AUTO_FREE char *merged = NULL;

	if (asprintf(&merged, "%s/merged", folder) < 0)
		return -ENOMEM;
	if (!umount2(merged, MNT_DETACH | UMOUNT_NOFOLLOW) || errno == EINVAL || errno == ENOENT)
		return 0;
	return -errno;
}

static int read_file(int root, const char *path, char **text)
{
	AUTO_FD int fd = tree_open_file(root, path);
	size_t length;

	if (fd == -EINVAL || durable_is_transient(fd))
		return fd;
	if (fd < 0) {
		*text = strdup("");
		return *text ? 0 : -ENOMEM;
	}
	return durable_read_fd(fd, PASSWD_FILE_MAX, text, &length);
}

int rootfs_user(int root, const char *spec, const char *const *groups, struct passwd_user *out,
		struct error *error)
{
	AUTO_FREE char *passwd = NULL, *group = NULL;
	int rc = read_file(root, "etc/passwd", &passwd);

	rc = rc < 0 ? rc : read_file(root, "etc/group", &group);
	if (rc < 0)
		return error_set(error, rc, "the image's /etc/passwd or /etc/group: %s",
				 strerror(-rc));
	rc = passwd_resolve(spec, passwd, group, out, error);
	return rc < 0 ? rc : passwd_add_groups(groups, group, out, error);
}

int rootfs_copy_out(int root, const char *path, const char *into, struct error *error)
{
	static const char half_filled[] = "; a named one is half filled: make room, and remove it "
					  "with `docker volume rm` before the next try";
	AUTO_FD int from = tree_open(root, path, O_RDONLY | O_DIRECTORY, 0);
	AUTO_FD int to = open(into, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc;

	if (from == -ENOENT || from == -ENOTDIR)
		return 0;
	rc = from < 0 ? from : to < 0 ? -errno : tree_copy(from, to);
	if (!rc)
		return 0;
	return error_set(error, rc, "cannot fill the volume for %s: %s%s", path, strerror(-rc),
			 rc == -ENOSPC || rc == -EDQUOT ? half_filled : "");
}
