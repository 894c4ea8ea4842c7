/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/files/container_root.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/files/rootfs.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"

enum { CONFIG_MAX = 8 << 20 };

static bool has_option(const json_t *mount, const char *wanted)
{
	const json_t *option;
	size_t i;

	json_array_foreach (json_object_get(mount, "options"), i, option) {
		if (json_is_string(option) && !strcmp(json_string_value(option), wanted))
			return true;
	}
	return false;
}

/* Of a container that has not started, the place may be missing; crun would make it. */
static int open_target(int root, const char *source, const char *target)
{
	struct stat stat_;
	const int fd = tree_open(root, target, O_PATH, 0);

	if (fd != -ENOENT || stat(source, &stat_) < 0 || !S_ISDIR(stat_.st_mode))
		return fd;
	const int rc = tree_make_folder(root, target, 0755);
	return rc < 0 ? rc : tree_open(root, target, O_PATH, 0);
}

static int bind_at(int fd, const char *source, unsigned long flags)
{
	char path[32];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return mount(source, path, NULL, flags, NULL) < 0 ? -errno : 0;
}

/* What is not there any more is not there for the container either. */
static int bind(int root, const json_t *mount)
{
	const char *source = json_text(mount, "source"), *target = json_text(mount, "destination");
	int rc;

	if (!source || !target || (!has_option(mount, "bind") && !has_option(mount, "rbind")))
		return 0;
	AUTO_FD int fd = open_target(root, source, target);
	if (fd < 0)
		return durable_is_transient(fd) ? fd : 0;
	rc = bind_at(fd, source, MS_BIND | MS_REC);
	if (rc < 0 || (!has_option(mount, "ro") && !has_option(mount, "rro")))
		return rc == -ENOENT || rc == -ENOTDIR ? 0 : rc;
	AUTO_FD int bound = tree_open(root, target, O_PATH, 0);
	return bound < 0 ? bound : bind_at(bound, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY);
}

static json_t *read_config(const char *folder)
{
	AUTO_FREE char *path = NULL, *text = NULL;
	size_t length;

	return asprintf(&path, "%s/config.json", folder) < 0 ||
		       durable_read(path, CONFIG_MAX, &text, &length) < 0
		   ? NULL
		   : json_loadb(text, length, 0, NULL);
}

/* A restart of the machine takes the container's own mount away. */
static int mount_again(const struct container_root_place *place, struct error *error)
{
	return rootfs_is_mounted(place->folder)
		   ? 0
		   : rootfs_mount(place->folder, place->layers_folder, place->lower, error);
}

static int fill(const json_t *config, bool bare, struct container_root *root)
{
	const json_t *user = json_object_get(json_object_get(config, "process"), "user"), *mount;
	size_t i;
	int rc = 0;

	root->read_only =
	    json_is_true(json_object_get(json_object_get(config, "root"), "readonly"));
	root->uid = (unsigned int)json_number_or(user, "uid", 0);
	root->gid = (unsigned int)json_number_or(user, "gid", 0);
	json_array_foreach (json_object_get(config, "mounts"), i, mount) {
		rc = rc < 0 || bare ? rc : bind(root->fd, mount);
	}
	return rc;
}

int container_root_open(const struct container_root_place *place, struct container_root *out,
			struct error *error)
{
	AUTO_JSON json_t *config = read_config(place->folder);
	struct container_root root = {0};
	int rc;

	if (!config)
		return error_set(error, -ENOENT, "%s/config.json: cannot be read", place->folder);
	snprintf(root.path, sizeof(root.path), "%s/merged", place->folder);
	/* Slave: who removes the container meanwhile finds its mounts free. */
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
		return error_set(error, -errno, "cannot look at the container's mounts: %s",
				 strerror(errno));
	rc = mount_again(place, error);
	if (rc < 0)
		return rc;
	root.fd = open(root.path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (root.fd < 0)
		return error_set(error, -errno, "%s: %s", root.path, strerror(errno));
	rc = fill(config, place->bare, &root);
	if (rc < 0) {
		close(root.fd);
		return error_set(error, rc, "cannot mount the container's volumes: %s",
				 strerror(-rc));
	}
	*out = root;
	return 0;
}
