/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/cleanup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include "agent/container/files/volumes.h"
#include "agent/container/teardown.h"
#include "agent/daemon/state_folder.h"
#include "agent/network/firewall.h"
#include "agent/network/forwarding.h"
#include "agent/network/forwarding6.h"
#include "agent/network/network.h"
#include "agent/oci/apparmor.h"
#include "control/base/cleanup.h"
#include "control/base/rooted.h"
#include "dataplane/dataplane.h"

struct cleanup {
	const struct settings *settings;
	char uplink[IF_NAMESIZE]; /* "": no data plane is attached */
	bool had_namespaces;
};

static const char *join(char path[PATH_MAX], const char *folder, const char *name)
{
	snprintf(path, PATH_MAX, "%s/%s", folder, name);
	return path;
}

/* First of all steps, because containers send their last replies through the data plane. */
static int stop_containers(struct cleanup *cleanup, struct error *error)
{
	char path[PATH_MAX];

	return teardown_containers(join(path, cleanup->settings->state_dir, "tasks"), error);
}

static int unmount_volumes(struct cleanup *cleanup, struct error *error)
{
	char path[PATH_MAX];

	return volumes_unmount_all(join(path, cleanup->settings->state_dir, "volumes"), error);
}

static int detach_data_plane(struct cleanup *cleanup, struct error *error)
{
	const struct settings *settings = cleanup->settings;
	struct error absent;
	struct dp_view *view;

	if (!dp_view_open(settings->pin_dir, settings->run_dir, &view, &absent)) {
		if (!if_indextoname(dp_view_tables(view)->config->uplink_ifindex, cleanup->uplink))
			cleanup->uplink[0] = '\0';
		dp_view_close(view);
	}
	return dataplane_dpdk.detach(settings->pin_dir, settings->run_dir, error);
}

/* The kernel deletes a namespace's veths with it. */
static int remove_namespaces(struct cleanup *cleanup, struct error *error)
{
	char path[PATH_MAX];
	AUTO_DIR DIR *dir = opendir(join(path, cleanup->settings->run_dir, "netns"));
	const struct dirent *entry;
	int first = 0;

	while (dir && (entry = readdir(dir))) {
		int rc;

		if (entry->d_name[0] == '.')
			continue;
		cleanup->had_namespaces = true;
		rc = network_remove(path, entry->d_name);
		if (rc && !first)
			first = error_set(error, rc, "cannot remove %.200s/%.100s: %s", path, entry->d_name, strerror(-rc));
	}
	return first;
}

/* Forwarding goes off first: without the rules, the node would route for its neighbours. */
static int remove_firewall(struct cleanup *cleanup, struct error *error)
{
	const bool has_forwarded = *cleanup->uplink || cleanup->had_namespaces || firewall_guards_ipv4();

	if (has_forwarded && !forwarding_is_wanted(cleanup->uplink))
		(void)forwarding_set_outside(cleanup->uplink, false);
	if (firewall_guards_ipv6())
		forwarding6_release();
	return firewall_remove(error);
}

static int unload_profile(struct cleanup *cleanup, struct error *error)
{
	const int rc = apparmor_unload();

	(void)cleanup;
	return rc ? error_set(error, rc, "cannot unload the AppArmor profile " APPARMOR_PROFILE ": %s", strerror(-rc)) : 0;
}

static int delete_tree(const char *folder, const char *name, struct error *error)
{
	AUTO_FD int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int rc = fd < 0 ? -errno : tree_delete(fd, name);

	return rc && rc != -ENOENT ? error_set(error, rc, "cannot delete %.200s/%s: %s", folder, name, strerror(-rc)) : 0;
}

/* A --run-dir may hold other programs' files, so it loses only the containers' folders. */
static int empty_run_dir(struct cleanup *cleanup, struct error *error)
{
	static const char *const names[] = {"memory", "netns", "crun"};
	const char *run_dir = cleanup->settings->run_dir;
	char path[PATH_MAX];
	int rc = 0;

	(void)umount2(join(path, run_dir, "memory"), MNT_DETACH | UMOUNT_NOFOLLOW);
	for (size_t i = 0; !rc && i < sizeof(names) / sizeof(names[0]); i++)
		rc = delete_tree(run_dir, names[i], error);
	return rc || strcmp(run_dir, "/run/fairlead") != 0 ? rc : delete_tree("/run", "fairlead", error);
}

int cleanup_node(const struct settings *settings, struct error *error)
{
	static int (*const steps[])(struct cleanup *, struct error *) = {
	    stop_containers, unmount_volumes, detach_data_plane, remove_namespaces, remove_firewall, unload_profile, empty_run_dir};
	struct cleanup cleanup = {.settings = settings};
	int first = state_folder_lock(settings->state_dir, error);

	if (first == -EBUSY)
		return error_set(error, first, "fairleadd is running in %.200s; stop it first: systemctl stop fairleadd",
				 settings->state_dir);
	if (first && first != -ENOENT) /* static mode needs no state directory */
		return first;
	first = 0;
	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		struct error problem = {0};
		const int rc = steps[i](&cleanup, &problem);

		if (rc && !first)
			first = error_set(error, rc, "%s", problem.message);
	}
	return first;
}
