/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/state_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"

int state_folder_lock(const char *folder, struct error *error)
{
	AUTO_FREE char *path = NULL;
	int fd;

	if (asprintf(&path, "%s/lock", folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 && errno == EROFS)
		fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return error_set(error, -errno, "cannot open %s: %s", path, strerror(errno));
	if (!flock(fd, LOCK_EX | LOCK_NB))
		return 0;
	close(fd);
	return error_set(
	    error, -EBUSY,
	    "another fairleadd uses %s: end it, or choose another folder with --state-dir", folder);
}

static bool is_ours(const char *name)
{
	static const char *const names[] = {".",      "..",     "certificates", "daemon.json.good", "daemon.json.good.new",
					    "images", "lock",   "lost+found",   "node.json",        "node.json.new",
					    "raft",   "static", "tasks",        "volumes",          "worker"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (!strcmp(name, names[i]))
			return true;
	}
	return false;
}

static int find_others(const char *folder, bool *found)
{
	AUTO_DIR DIR *dir = opendir(folder);
	const struct dirent *entry;

	*found = false;
	while (dir && !*found && (errno = 0, entry = readdir(dir)))
		*found = !is_ours(entry->d_name);
	return dir && (*found || !errno) ? 0 : -errno;
}

int state_folder_open(const char *folder, bool *shared, struct error *error)
{
	int rc = durable_make_folder(folder, 0700);

	if (rc < 0)
		return error_set(error, rc, "cannot make %s: %s", folder, strerror(-rc));
	rc = state_folder_lock(folder, error);
	if (rc < 0)
		return rc;
	durable_sync_path(folder);
	rc = find_others(folder, shared);
	if (!rc && !*shared)
		rc = durable_make_private(folder);
	return rc < 0 ? error_set(error, rc, "cannot close %s to other accounts: %s", folder,
				  strerror(-rc))
		      : 0;
}
