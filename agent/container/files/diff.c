/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/files/diff.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "agent/image/image_limits.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/rooted.h"

enum kind { MODIFIED, ADDED, DELETED };

struct look {
	int layers[IMAGE_LAYERS_MAX]; /* their roots, topmost first */
	unsigned int layer_count;
	json_t *found;
	json_t *said; /* folders that are in `found`: {path: true} */
	int trouble;  /* a negative errno: the list is not the whole truth */
};

static int open_layers(struct look *look, const char *folder, const char *lower)
{
	AUTO_FREE char *list = strdup(lower);
	char *save = NULL;

	AUTO_FD int parent = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (!list || parent < 0)
		return list ? -errno : -ENOMEM;
	for (const char *at = strtok_r(list, ":", &save);
	     at && look->layer_count < IMAGE_LAYERS_MAX; at = strtok_r(NULL, ":", &save)) {
		const int layer = openat(parent, at, O_PATH | O_DIRECTORY | O_CLOEXEC);

		if (layer < 0)
			return -errno;
		look->layers[look->layer_count++] = layer;
	}
	return 0;
}

/* Overlayfs' mark of a name that is gone. */
static bool is_whiteout(const struct stat *stat)
{
	return S_ISCHR(stat->st_mode) && stat->st_rdev == makedev(0, 0);
}

/* As the image has it; false: it has not. */
static bool find_below(struct look *look, const char *path, struct stat *stat)
{
	for (unsigned int i = 0; i < look->layer_count; i++) {
		AUTO_FD int fd = tree_open(look->layers[i], path, O_PATH | O_NOFOLLOW, 0);

		if (durable_is_transient(fd))
			look->trouble = fd;
		if (fd >= 0 && !fstat(fd, stat))
			return !is_whiteout(stat);
	}
	return false;
}

/* Mounted over, or written for each container. */
static bool is_given(const char *path)
{
	static const char *const given[] = {"/.dockerenv", "/dev",      "/etc/hostname",
					    "/etc/hosts",  "/etc/mtab", "/etc/resolv.conf",
					    "/proc",       "/sys"};

	for (size_t i = 0; i < sizeof(given) / sizeof(given[0]); i++) {
		const size_t length = strlen(given[i]);

		if (!strncmp(path, given[i], length) && (!path[length] || path[length] == '/'))
			return true;
	}
	return false;
}

static void say(struct look *look, const char *path, enum kind kind)
{
	json_array_append_new(look->found, json_pack("{s:s, s:i}", "Path", path, "Kind", kind));
	json_object_set_new(look->said, path, json_true());
}

/* Docker shows the folder, too, in which something has changed. */
static void say_parent(struct look *look, const char *path)
{
	char parent[PATH_MAX];
	const char *slash = strrchr(path, '/');

	snprintf(parent, sizeof(parent), "%.*s", (int)(slash - path), path);
	if (*parent && !json_object_get(look->said, parent))
		say(look, parent, MODIFIED);
}

static void look_at(struct look *look, const char *path, const struct stat *now)
{
	struct stat was;
	const bool known = find_below(look, path, &was);
	enum kind kind = known ? MODIFIED : ADDED;

	if (is_whiteout(now))
		kind = DELETED;
	/* A folder is here for what is in it. */
	if (kind == MODIFIED && S_ISDIR(now->st_mode) && was.st_mode == now->st_mode &&
	    was.st_uid == now->st_uid && was.st_gid == now->st_gid)
		return;
	say_parent(look, path);
	if (!json_object_get(look->said, path))
		say(look, path, kind);
}

static int by_name(const FTSENT **one, const FTSENT **other)
{
	return strcmp((*one)->fts_name, (*other)->fts_name);
}

static int walk(struct look *look, const char *upper)
{
	char *const paths[] = {(char *)upper, NULL};
	FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, by_name);
	FTSENT *entry;

	if (!tree)
		return -errno;
	while ((errno = 0, entry = fts_read(tree))) {
		const char *path = entry->fts_path + strlen(upper);

		/* fts takes a failed readdir for a folder's end. */
		if (durable_is_transient(-errno))
			look->trouble = -errno;
		if (entry->fts_info == FTS_DP || !*path || entry->fts_info == FTS_NS)
			continue;
		if (is_given(path))
			fts_set(tree, entry, FTS_SKIP);
		else
			look_at(look, path, entry->fts_statp);
	}
	fts_close(tree);
	return look->trouble;
}

int container_diff(const char *upper, const char *layers_folder, const char *lower, json_t **out)
{
	struct look look = {.found = json_array(), .said = json_object()};
	int rc = open_layers(&look, layers_folder, lower);

	rc = rc < 0 ? rc : walk(&look, upper);
	while (look.layer_count)
		close(look.layers[--look.layer_count]);
	json_decref(look.said);
	if (rc < 0)
		json_decref(look.found);
	else
		*out = look.found;
	return rc;
}
