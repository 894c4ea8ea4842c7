/* SPDX-License-Identifier: BSD-2-Clause */
/* A container that does not run is made ready to (docker start): what is left of its last run
 * goes, and what a restart of the machine took away comes back. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/files/rootfs.h"
#include "agent/container/files/volumes.h"
#include "agent/container/runtime_internal.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"

static int remove_traces(const struct container *container, struct error *error)
{
	static const char *const names[] = {SHIM_RUNNING, SHIM_EXIT, SHIM_INIT, SHIM_WORDS,
					    SHIM_TTY};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		AUTO_FREE char *path = NULL;

		if (asprintf(&path, "%s/%s", container->folder, names[i]) < 0) {
			path = NULL;
			return error_set(error, -ENOMEM, "out of memory");
		}
		if (unlink(path) < 0 && errno != ENOENT)
			return error_set(error, -errno, "%s: %s", path, strerror(errno));
	}
	return 0;
}

static int mount_root(const struct container *container, struct error *error)
{
	struct image_store *images = container->runtime->place.images;
	AUTO_FREE char *layers = NULL, *lower = NULL;

	if (rootfs_is_mounted(container->folder))
		return 0;
	layers = image_store_layers_folder(images);
	lower = image_store_lower(images, &container->record.image);
	if (!layers || !lower)
		return error_set(error, -ENOENT, "its image %s is gone",
				 container->record.image.text);
	return rootfs_mount(container->folder, layers, lower, error);
}

/* `-v` creates its source if that is missing; --mount does not. */
static bool is_of_binds(const struct container_record *record, const char *source)
{
	const json_t *host = json_object_get(record->asked, "HostConfig"), *bind;
	const size_t length = strlen(source);
	size_t i;

	json_array_foreach (json_object_get(host, "Binds"), i, bind) {
		const char *text = json_string_value(bind) ?: "";

		if (length && !strncmp(text, source, length) && text[length] == ':')
			return true;
	}
	return false;
}

/* By the mount point that its last run left. */
static bool was_file(const struct container *container, const char *target)
{
	char merged[PATH_MAX];
	struct stat status;

	snprintf(merged, sizeof(merged), "%s/merged", container->folder);
	AUTO_FD int root = open(merged, O_PATH | O_DIRECTORY | O_CLOEXEC);
	AUTO_FD int fd = root < 0 ? -1 : tree_open(root, target, O_PATH, 0);
	return fd >= 0 && !fstat(fd, &status) && !S_ISDIR(status.st_mode);
}

/* A reboot empties /run and /tmp. A directory must not take the place of a socket that comes late. */
static void make_bind_sources(const struct container *container)
{
	const json_t *mount;
	size_t i;

	json_array_foreach (container->record.mounts, i, mount) {
		const char *source = json_text(mount, "Source") ?: "";

		if (is_of_binds(&container->record, source) && access(source, F_OK) < 0 &&
		    !was_file(container, json_text(mount, "Destination") ?: "/"))
			(void)durable_make_folder(source, 0755); /* else crun names it */
	}
}

static void renew_work(uv_work_t *work)
{
	struct container *container = work->data;
	const struct bundle_place *place = &container->runtime->place;
	struct operation *operation = &container->operation;
	int rc;

	(void)cgroup_remove(place->cgroups, container->record.cgroup_path);
	if (place->apparmor)
		(void)apparmor_ready(place->apparmor);
	rc = mount_root(container, &operation->error);
	if (!rc)
		make_bind_sources(container);
	rc = rc < 0 ? rc
		    : volumes_mount(place->volumes, container->record.mounts, &operation->error);
	operation->rc = rc < 0 ? rc : remove_traces(container, &operation->error);
}

static void renewed(struct loop_item *item)
{
	struct container *container = (struct container *)item;
	const struct operation operation = container->operation;

	if (!operation.rc) {
		container->state = CONTAINER_CREATED;
		container->running = (struct shim_running){0};
		container->exit = (struct shim_exit){0};
		container->health = (struct health){0};
		container->oom_killed = container->stopping = container->paused = false;
		container->late_signal = 0;
		container->given_up = NULL;
		container->error[0] = '\0';
	}
	container->operation.done = NULL;
	operation.done(operation.arg, container, operation.rc, &operation.error);
}

/* Whatever crun says, as for a deletion. */
static void forgotten(struct command *command)
{
	container_do_work(command->arg, renew_work, renewed);
}

int container_renew(struct container *container, container_done *done, void *arg)
{
	if (container->operation.done ||
	    (container->state != CONTAINER_EXITED && container->state != CONTAINER_CREATED))
		return -EBUSY;
	container->operation = (struct operation){.done = done, .arg = arg};
	return container_forget(container, forgotten);
}

void container_set_restarts(struct container *container, bool restarting, unsigned int restarts)
{
	container->restarting = restarting;
	container->restarts = restarts;
}

void container_set_refusal(struct container *container, const char *message)
{
	snprintf(container->refusal, sizeof(container->refusal), "%s", message);
}
