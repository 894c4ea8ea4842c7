/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/files/volumes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/rooted.h"

enum { NAME_LENGTH_MAX = 250, OBJECT_SIZE_MAX = 4 << 20 };

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

bool volume_name_valid(const char *name)
{
	const size_t length = strlen(name);

	return length >= 2 && length <= NAME_LENGTH_MAX && strspn(name, WORD) >= 1 &&
	       strspn(name, WORD "_.-") == length;
}

/* As dockerd's local driver has it. */
static int check_options(const char *name, const json_t *options, struct error *error)
{
	static const char *const known[] = {"device", "o", "type"};
	const char *key;
	json_t *value;
	size_t i;

	json_object_foreach ((json_t *)options, key, value) {
		for (i = 0; i < 3 && strcmp(key, known[i]) != 0; i++)
			;
		if (!strcmp(key, "size"))
			return error_set(error, -EINVAL,
					 "create %s: quota size requested but no quota support",
					 name);
		if (i == 3)
			return error_set(error, -EINVAL, "create %s: invalid option: \"%.100s\"",
					 name, key);
	}
	for (i = 0; json_object_size(options) && i < 3; i += 2) {
		if (!json_object_get(options, known[i]))
			return error_set(error, -EINVAL,
					 "create %s: missing required option: \"%s\"", name,
					 known[i]);
	}
	return 0;
}

static int write_object(const char *top, const char *file, const json_t *object)
{
	AUTO_FREE char *text = json_object_size(object) ? json_dumps(object, JSON_COMPACT) : NULL;

	return text ? durable_write(top, file, text, strlen(text), 0600) : 0;
}

/* Its data folder comes last: one that has none yet is half made, and made again. */
static int make(const char *top, const char *data, const struct volume_wish *wish)
{
	int rc = durable_make_private(top);

	if (rc < 0 || !access(data, F_OK))
		return rc;
	rc = wish ? write_object(top, "labels.json", wish->labels) : 0;
	rc = rc < 0 || !wish ? rc : write_object(top, "options.json", wish->options);
	return rc < 0 ? rc : mkdir(data, 0755) < 0 && errno != EEXIST ? -errno : 0;
}

int volume_check(const char *name, const json_t *options, struct error *error)
{
	if (strlen(name) == 1)
		return error_set(
		    error, -EINVAL,
		    "create %s: volume name is too short, names should be at least two "
		    "alphanumeric characters",
		    name);
	if (!volume_name_valid(name))
		return error_set(
		    error, -EINVAL,
		    "create %.100s: \"%.100s\" includes invalid characters for a "
		    "local volume name, only \"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. "
		    "If you intended to pass a host directory, use absolute path",
		    name, name);
	return check_options(name, options, error);
}

int volume_open(const char *folder, const char *name, const struct volume_wish *wish, char **path,
		struct error *error)
{
	AUTO_FREE char *top = NULL, *data = NULL;
	int rc = volume_check(name, wish ? wish->options : NULL, error);

	if (rc < 0)
		return rc;
	if (asprintf(&top, "%s/%s", folder, name) < 0 || asprintf(&data, "%s/_data", top) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	rc = make(top, data, wish);
	if (rc < 0)
		return error_set(error, rc, "volume %s: %s", name, strerror(-rc));
	*path = steal_ptr(&data);
	return 0;
}

json_t *volume_read_object(const char *folder, const char *name, const char *file)
{
	AUTO_FREE char *path = NULL, *text = NULL;
	json_t *object;
	size_t length;
	int rc;

	if (asprintf(&path, "%s/%s/%s", folder, name, file) < 0) {
		path = NULL;
		return NULL;
	}
	rc = durable_read(path, OBJECT_SIZE_MAX, &text, &length);
	if (durable_is_transient(rc))
		return NULL;
	object = rc ? NULL : json_loadb(text, length, 0, NULL);
	return object ? object : json_null();
}

int volume_remove(const char *folder, const char *name, struct error *error)
{
	AUTO_FD int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat stat;
	int rc;

	if (fd < 0 || !volume_name_valid(name) || fstatat(fd, name, &stat, AT_SYMLINK_NOFOLLOW) < 0)
		return error_set(error, -ENOENT, "get %.200s: no such volume", name);
	rc = volume_unmount(folder, name, error);
	if (rc < 0)
		return rc;
	rc = tree_delete(fd, name);
	return rc < 0 ? error_set(error, rc, "remove %s: %s", name, strerror(-rc)) : 0;
}

static json_t *show(const char *folder, const char *name, const struct stat *stat)
{
	char when[32] = "";
	struct tm time;

	if (gmtime_r(&stat->st_mtim.tv_sec, &time))
		strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &time);
	return json_pack("{s:s, s:s, s:o, s:o, s:s, s:o, s:s}", "CreatedAt", when, "Driver",
			 "local", "Labels", volume_read_object(folder, name, "labels.json"),
			 "Mountpoint", json_sprintf("%s/%s/_data", folder, name), "Name", name,
			 "Options", volume_read_object(folder, name, "options.json"), "Scope",
			 "local");
}

json_t *volumes_list(const char *folder)
{
	AUTO_DIR DIR *dir = opendir(folder);
	json_t *list = json_array();
	const struct dirent *entry;
	struct stat stat;

	while (dir && (entry = readdir(dir))) {
		if (volume_name_valid(entry->d_name) &&
		    !fstatat(dirfd(dir), entry->d_name, &stat, AT_SYMLINK_NOFOLLOW) &&
		    S_ISDIR(stat.st_mode))
			json_array_append_new(list, show(folder, entry->d_name, &stat));
	}
	return list;
}
