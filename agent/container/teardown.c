/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/teardown.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/container/files/rootfs.h"
#include "agent/container/record.h"
#include "agent/container/shim/files.h"
#include "agent/oci/cgroup.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"

enum { LOOK_EVERY_US = 20000, KILLED_S_MAX = 10 };

/* A monitor holds its lock until it has written the container's exit code. */
static bool has_monitor(const char *folder)
{
	char path[PATH_MAX + sizeof(SHIM_LOCK)];

	snprintf(path, sizeof(path), "%s/" SHIM_LOCK, folder);
	AUTO_FD int fd = open(path, O_RDWR | O_CLOEXEC);
	return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0;
}

static bool monitor_ends_by(const char *folder, int64_t deadline_ns)
{
	while (has_monitor(folder)) {
		if (clock_steady_ns() >= deadline_ns)
			return false;
		usleep(LOOK_EVERY_US);
	}
	return true;
}

static void signal_init(const char *folder, int number)
{
	struct shim_running running;
	AUTO_FD int init = shim_read_running(folder, &running) ? -1 : process_open(&running.init);

	if (init >= 0)
		(void)process_signal(init, number);
}

static int ask_to_stop(const char *folder, const struct container_record *record, int64_t begun_ns)
{
	(void)begun_ns;
	if (record && has_monitor(folder)) {
		signal_init(folder, record->stop_signal);
		(void)cgroup_freeze(cgroup_kind_of_host(), record->cgroup_path, false);
	}
	return 0;
}

static int take_down(const char *folder, const struct container_record *record, int64_t begun_ns)
{
	if (record)
		(void)monitor_ends_by(folder, begun_ns + record->stop_grace_ns);
	signal_init(folder, SIGKILL);
	if (record) /* also ends a start that is under way */
		cgroup_end(cgroup_kind_of_host(), record->cgroup_path);
	if (!monitor_ends_by(folder, clock_steady_ns() + KILLED_S_MAX * NS_PER_S))
		return -EBUSY;
	if (record)
		(void)cgroup_remove(cgroup_kind_of_host(), record->cgroup_path);
	return rootfs_unmount(folder);
}

/* record is NULL for a folder that is half made or damaged. */
static int each(DIR *dir, const char *tasks, int64_t begun_ns,
		int (*act)(const char *folder, const struct container_record *record, int64_t begun_ns), struct error *error)
{
	const struct dirent *entry;
	int first = 0;

	rewinddir(dir);
	while ((entry = readdir(dir))) {
		struct container_record record;
		char folder[PATH_MAX];
		bool known;
		int rc;

		if (entry->d_name[0] == '.')
			continue;
		snprintf(folder, sizeof(folder), "%s/%s", tasks, entry->d_name);
		known = !record_read(folder, &record);
		rc = act(folder, known ? &record : NULL, begun_ns);
		if (known)
			record_release(&record);
		if (rc && !first)
			first = error_set(error, rc, "cannot stop and unmount the container in %.300s: %s", folder, strerror(-rc));
	}
	return first;
}

int teardown_containers(const char *tasks, struct error *error)
{
	AUTO_DIR DIR *dir = opendir(tasks);
	const int64_t begun_ns = clock_steady_ns();

	if (!dir)
		return errno == ENOENT ? 0 : error_set(error, -errno, "%s: %s", tasks, strerror(errno));
	/* All get their signal first, so that their grace periods run side by side. */
	(void)each(dir, tasks, begun_ns, ask_to_stop, error);
	return each(dir, tasks, begun_ns, take_down, error);
}
