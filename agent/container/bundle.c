/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/bundle.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "agent/container/files/host_files.h"
#include "agent/container/files/rootfs.h"
#include "agent/container/files/volumes.h"
#include "agent/log/attributes.h"
#include "agent/log/remote.h"
#include "agent/oci/capabilities.h"
#include "agent/oci/host_devices.h"
#include "agent/oci/mounts.h"
#include "agent/oci/spec.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"

/* What is being made. */
struct making {
	const struct bundle_place *place;
	const struct container_options *options;
	struct container_options own;   /* what `options` is, with these mounts */
	struct container_mount *mounts; /* owned */
	struct container_record *record;
	struct error *error;
	char *folder, *merged;
	int root; /* of merged */
	struct image_pin pin;
	char *sources[CONTAINER_MOUNTS_MAX]; /* of the mounts; owned */
	unsigned long flags[CONTAINER_MOUNTS_MAX];
};

static int out_of_memory(const struct making *at)
{
	return error_set(at->error, -ENOMEM, "out of memory");
}

static int make_root(struct making *at)
{
	AUTO_FREE char *layers = image_store_layers_folder(at->place->images);
	int rc;

	if (!layers || asprintf(&at->merged, "%s/merged", at->folder) < 0)
		return out_of_memory(at);
	rc = rootfs_mount(at->folder, layers, at->pin.lower, at->error);
	if (rc < 0)
		return rc;
	at->root = open(at->merged, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return at->root < 0 ? error_set(at->error, -errno, "%s: %s", at->merged, strerror(errno))
			    : 0;
}

#define DOCKER_DATA    "/var/lib/docker"
#define DOCKER_VOLUMES DOCKER_DATA "/volumes"

/* The rest of a path at or below the directory; NULL: it is elsewhere. */
static const char *below(const char *path, const char *directory)
{
	const size_t length = strlen(directory);

	return !strncmp(path, directory, length) && (!path[length] || path[length] == '/')
		   ? path + length
		   : NULL;
}

/* Stacks for Docker mount its volumes' directory. Ours has the same layout. The caller frees it. */
static char *bind_source(const struct making *at, const char *wanted)
{
	const char *rest = below(wanted, DOCKER_VOLUMES);
	char *path;

	if (!rest || !access(DOCKER_VOLUMES, F_OK))
		return strdup(wanted);
	(void)durable_make_private(at->place->volumes); /* there may be no volume yet */
	return asprintf(&path, "%s%s", at->place->volumes, rest) < 0 ? NULL : path;
}

static int refuse_source(const struct making *at, const char *path)
{
	static const char words[] =
	    "invalid mount config for type \"bind\": bind source path does not exist";

	if (!below(path, DOCKER_DATA))
		return error_set(at->error, -EINVAL, "%s: %.300s", words, path);
	return error_set(at->error, -EINVAL,
			 "%s: %.100s: Fairlead keeps containers and their logs in %.100s, and "
			 "volumes in %.100s; mount one of those instead",
			 words, path, at->place->tasks, at->place->volumes);
}

/* A bind mount's source must be there, unless it is to be made: docker stopped making folders of
 * typing errors. */
static int find_bind(const struct making *at, const struct container_mount *mount, char **source)
{
	struct stat stat_;

	if (!mount->source || *mount->source != '/')
		return error_set(at->error, -EINVAL,
				 "invalid mount config for type \"bind\": invalid mount path: "
				 "'%.200s' mount path must "
				 "be absolute",
				 mount->source ? mount->source : "");
	*source = bind_source(at, mount->source);
	if (!*source)
		return out_of_memory(at);
	if (mount->create && stat(*source, &stat_) < 0)
		durable_make_folder(*source, 0755);
	return stat(*source, &stat_) < 0 ? refuse_source(at, *source) : 0;
}

json_t *bundle_pairs(const char *const *pairs)
{
	json_t *object = json_object();

	for (; pairs && *pairs; pairs++) {
		const size_t length = strcspn(*pairs, "=");
		const char *value = *pairs + length + ((*pairs)[length] == '=');

		json_object_setn_new(object, *pairs, length, json_string(value));
	}
	return object;
}

static int open_volume(const struct making *at, const struct container_mount *mount, char **source)
{
	AUTO_JSON json_t *labels = bundle_pairs(mount->volume_labels);
	AUTO_JSON json_t *options = bundle_pairs(mount->volume_options);
	const struct volume_wish wish = {labels, options};
	const int rc = volume_open(at->place->volumes, mount->source, &wish, source, at->error);

	return rc < 0 ? rc : volume_mount(at->place->volumes, mount->source, at->error);
}

/* 0: it is empty; -ENOTEMPTY; another errno: that is not known. */
static int check_empty(const char *folder)
{
	AUTO_DIR DIR *dir = opendir(folder);
	unsigned int names = 0;

	while (dir && names < 3 && (errno = 0, readdir(dir)))
		names++;
	return names < 3 ? -errno : -ENOTEMPTY; /* "." and ".." */
}

/* Containers that start at once wait for the one that fills it. */
static int fill_volume(const struct making *at, const struct container_mount *mount,
		       const char *folder)
{
	AUTO_FD int lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (lock < 0)
		return error_set(at->error, -errno, "%s: %s", folder, strerror(errno));
	(void)flock(lock, LOCK_EX); /* not all servers know locks */
	/* Docker fills whatever is empty, be it ever so old. */
	const int rc = check_empty(folder);
	if (!rc)
		return rootfs_copy_out(at->root, mount->target, folder, at->error);
	return rc == -ENOTEMPTY ? 0 : error_set(at->error, rc, "%s: %s", folder, strerror(-rc));
}

static int find_volume(const struct making *at, unsigned int which,
		       const struct container_mount *mount, char **source)
{
	int rc = 0;

	if (mount->source && *mount->source) {
		rc = open_volume(at, mount, source);
	} else if (asprintf(source, "%s/volumes/%u", at->folder, which) < 0) {
		*source = NULL;
		return out_of_memory(at);
	} else if ((rc = durable_make_folder(*source, 0755)) < 0) {
		error_set(at->error, rc, "%s: %s", *source, strerror(-rc));
	}
	return rc < 0 || mount->no_copy ? rc : fill_volume(at, mount, *source);
}

/* From here on `options` has them all. */
static int make_mounts(struct making *at)
{
	json_t *volumes = json_object_get(at->pin.config, "Volumes");
	unsigned int count;
	const int rc = mounts_make(at->options, volumes, &at->mounts, &count, at->error);

	if (rc < 0)
		return rc;
	at->own = *at->options;
	at->own.mounts = at->mounts;
	at->own.mount_count = count;
	at->options = &at->own;
	return 0;
}

static int find_mounts(struct making *at)
{
	struct statvfs place;
	struct stat file;
	int rc = 0;

	if (at->options->mount_count > CONTAINER_MOUNTS_MAX)
		return error_set(at->error, -EINVAL, "more than %d mounts", CONTAINER_MOUNTS_MAX);
	for (unsigned int i = 0; !rc && i < at->options->mount_count; i++) {
		const struct container_mount *mount = &at->options->mounts[i];
		if (mount->type == MOUNT_BIND)
			rc = find_bind(at, mount, &at->sources[i]);
		else if (mount->type == MOUNT_VOLUME)
			rc = find_volume(at, i, mount, &at->sources[i]);
		if (!rc && at->sources[i] && !statvfs(at->sources[i], &place))
			at->flags[i] = place.f_flag;
		/* Nothing is mounted below a file, and crun looks there with "rro". */
		if (!rc && at->sources[i] && !stat(at->sources[i], &file) && !S_ISDIR(file.st_mode))
			at->mounts[i].writable_below = true;
	}
	return rc;
}

/* As the Engine API shows them. */
static json_t *show_mounts(const struct making *at)
{
	json_t *list = json_array();

	for (unsigned int i = 0; i < at->options->mount_count; i++) {
		const struct container_mount *mount = &at->options->mounts[i];
		const bool volume = mount->type == MOUNT_VOLUME;

		if (mount->own)
			continue;
		const char *source = at->sources[i] ? at->sources[i] : "";
		const char *propagation =
		    mount->propagation && *mount->propagation ? mount->propagation : "rprivate";
		json_t *shown = json_pack("{s:s, s:s, s:s, s:s, s:b, s:s}", "Type",
					  volume                      ? "volume"
					  : mount->type == MOUNT_BIND ? "bind"
								      : "tmpfs",
					  "Source", source, "Destination", mount->target, "Mode",
					  volume ? "z" : "", "RW", !mount->read_only, "Propagation",
					  mount->type == MOUNT_BIND ? propagation : "");
		if (volume) {
			json_object_set_new(shown, "Name",
					    json_string(mount->source ? mount->source : ""));
			json_object_set_new(shown, "Driver", json_string("local"));
		}
		json_array_append_new(list, shown);
	}
	return list;
}

/*
 * Annotations are orders to crun, among them what could switch the filter off, so that nobody's
 * labels may be there. The one that is: a filter that is built already. Of its profile only the
 * flags still matter then.
 */
static void annotate(const struct making *at, json_t *spec)
{
	json_t *lin = json_object_get(spec, "linux"), *notes = json_object();
	json_t *profile = json_object_get(lin, "seccomp");
	AUTO_FREE char *filter =
	    profile && at->place->filters ? seccomp_filters_get(at->place->filters, profile) : NULL;

	if (filter) {
		json_t *left = json_pack("{s:s}", "defaultAction", "SCMP_ACT_ERRNO");
		json_t *flags = json_object_get(profile, "flags");

		if (flags)
			json_object_set(left, "flags", flags);
		json_object_set_new(notes, "run.oci.seccomp_bpf_data", json_string(filter));
		json_object_set_new(lin, "seccomp", left);
	}
	json_object_set_new(spec, "annotations", notes);
}

static const char *apparmor_profile(const struct making *at)
{
	if (!at->place->apparmor)
		return NULL;
	if (at->options->no_apparmor || at->options->privileged)
		return "unconfined";
	return apparmor_ready(at->place->apparmor) ? APPARMOR_PROFILE : NULL;
}

static int make_spec(struct making *at)
{
	struct passwd_user user;
	AUTO_JSON json_t *spec = NULL;
	AUTO_JSON json_t *devices = at->options->privileged ? host_devices("/dev") : NULL;
	const struct spec_input input = {.options = at->options,
					 .image = at->pin.config,
					 .user = &user,
					 .cgroups = at->place->cgroups,
					 .limits_swap = at->place->limits_swap,
					 .cgroup_path = at->record->cgroup_path,
					 .folder = at->folder,
					 .rootfs = at->merged,
					 .apparmor = apparmor_profile(at),
					 .devices = devices,
					 .capabilities = capabilities_of_host(),
					 .cpus = SPEC_CPUS,
					 .init_program = at->place->init_program,
					 .mount_sources = (const char *const *)at->sources,
					 .mount_flags = at->flags};
	int rc = rootfs_user(at->root, spec_user(at->options, at->pin.config), at->options->groups,
			     &user, at->error);

	rc = rc < 0 ? rc : spec_make(&input, &spec, at->error);
	if (rc < 0)
		return rc;
	at->record->labels = json_incref(json_object_get(spec, "annotations"));
	at->record->mounts = show_mounts(at);
	rc = log_attributes_make(at->options, at->pin.id.text, at->record->labels,
				 json_object_get(json_object_get(spec, "process"), "env"),
				 &at->record->log_attributes, at->error);
	rc = rc < 0 ? rc
		    : log_remote_make(at->options,
				      &(struct log_subject){.image_id = at->pin.id.text,
							    .attributes = at->record->log_attributes,
							    .args = at->record->args,
							    .created_ns = at->record->created_ns},
				      &at->record->log_remote, at->error);
	if (rc < 0)
		return rc;
	annotate(at, spec);
	AUTO_FREE char *text = json_dumps(spec, JSON_INDENT(1));
	if (!text)
		return out_of_memory(at);
	rc = durable_replace(at->folder, "config.json", text, strlen(text), 0600);
	return rc < 0 ? error_set(at->error, rc, "%s/config.json: %s", at->folder, strerror(-rc))
		      : 0;
}

/* docker makes the folder in which a program is to start, if the image forgot. */
static int make_workdir(const struct making *at)
{
	const char *folder = spec_workdir(at->options, at->pin.config);
	const int rc = *folder == '/' ? tree_make_folder(at->root, folder, 0755) : 0;

	return rc < 0 ? error_set(at->error, rc, "cannot make the working folder %.200s: %s",
				  folder, strerror(-rc))
		      : 0;
}

/* One whose creator gives it once must be there after a power cut; others are ordered again. */
static int sync_all(const struct making *at)
{
	static const char *const names[] = {"config.json", "container.json", "hosts", "hostname",
					    "resolv.conf"};
	AUTO_FD int folder = open(at->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = folder < 0 ? -errno : 0;

	for (size_t i = 0; !rc && i < sizeof(names) / sizeof(names[0]); i++) {
		AUTO_FD int fd = openat(folder, names[i], O_RDONLY | O_CLOEXEC);

		rc = fd < 0 || fsync(fd) < 0 ? -errno : 0;
	}
	rc = rc < 0 ? rc : durable_sync_folder(at->folder);
	rc = rc < 0 ? rc : durable_sync_folder(at->place->tasks);
	return rc < 0 ? error_set(at->error, rc, "%s: %s", at->folder, strerror(-rc)) : 0;
}

static int make(struct making *at)
{
	int rc = record_make(at->options, at->pin.config, at->record, at->error);

	if (rc < 0)
		return rc;
	at->record->image = at->pin.id;
	if (asprintf(&at->record->cgroup_path, "%s/%s", at->place->cgroup_parent, at->options->id) <
	    0) {
		at->record->cgroup_path = NULL;
		return out_of_memory(at);
	}
	rc = make_root(at);
	rc = rc < 0 ? rc : make_workdir(at);
	rc = rc < 0 ? rc : make_mounts(at);
	rc = rc < 0 ? rc : find_mounts(at);
	rc = rc < 0 ? rc : host_files_write(at->folder, at->options, at->error);
	rc = rc < 0 ? rc : make_spec(at);
	rc = rc < 0 ? rc : record_write(at->folder, at->record, at->error);
	return rc < 0 || !at->options->given ? rc : sync_all(at);
}

static int make_folder(struct making *at)
{
	/* A folder is refused that is there: IDs are unique, so it would be somebody's. */
	if (asprintf(&at->folder, "%s/%s", at->place->tasks, at->options->id) < 0)
		return out_of_memory(at);
	if (mkdir(at->folder, 0700) < 0)
		return error_set(at->error, -errno, "%s: %s", at->folder, strerror(errno));
	return 0;
}

static void release(struct making *at)
{
	for (unsigned int i = 0; i < CONTAINER_MOUNTS_MAX; i++)
		free(at->sources[i]);
	image_pin_release(&at->pin);
	free(at->mounts);
	free(at->folder);
	free(at->merged);
	if (at->root >= 0)
		close(at->root);
}

int bundle_make(const struct bundle_place *place, const struct container_options *options,
		struct container_record *record, struct error *error)
{
	struct container_record made = {0};
	struct making at = {
	    .place = place, .options = options, .record = &made, .error = error, .root = -1};
	int rc;

	if (!options->id || !options->hostname)
		return error_set(error, -EINVAL, "a container needs an ID and a hostname");
	rc = image_store_pin(place->images, options->image ? options->image : "", options->id,
			     &at.pin, error);
	if (rc < 0)
		return rc;
	rc = make_folder(&at);
	if (!rc && (rc = make(&at)) < 0)
		bundle_remove_folder(at.folder);
	if (rc < 0) {
		image_store_unpin(place->images, &at.pin.id, options->id);
		record_release(&made);
	} else {
		*record = made;
	}
	release(&at);
	return rc;
}

int bundle_remove_folder(const char *folder)
{
	const int rc = rootfs_unmount(folder);

	return rc < 0 ? rc : tree_delete(AT_FDCWD, folder);
}

int bundle_remove(const struct bundle_place *place, const struct container_record *record)
{
	AUTO_FREE char *folder = NULL;
	int rc;

	if (asprintf(&folder, "%s/%s", place->tasks, record->id) < 0)
		return -ENOMEM;
	rc = bundle_remove_folder(folder);
	if (!rc)
		image_store_unpin(place->images, &record->image, record->id);
	return rc;
}
