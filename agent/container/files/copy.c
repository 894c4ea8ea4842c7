/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/files/copy.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/stat.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "agent/image/layer_entry.h"
#include "agent/image/tar/tree.h"
#include "control/base/clean_path.h"
#include "control/base/cleanup.h"
#include "control/base/rooted.h"

enum { BLOCK = 128 << 10 };

/* -- paths ------------------------------------------------------------------------------------ */

/* "/etc/x" for "etc//y/../x"; a "/" or "/." at the end stays. */
static int absolute(const char *path, char out[PATH_MAX])
{
	const size_t length = strlen(path);
	const char *end = length > 1 && !strcmp(path + length - 2, "/.") ? "/."
			  : length && path[length - 1] == '/'            ? "/"
			  : !strcmp(path, ".")                           ? "/."
									 : "";

	if (length + 4 > PATH_MAX)
		return -ENAMETOOLONG;
	out[0] = '/';
	memcpy(out + 1, path, length + 1);
	clean_path(out);
	if (strcmp(out, "/") != 0)
		strcat(out, end);
	else if (!strcmp(end, "/."))
		strcpy(out, "/.");
	return 0;
}

/* The last part, as Go's path.Base has it. */
static void base_of(const char *path, char out[NAME_MAX + 1])
{
	size_t end = strlen(path), start;

	while (end > 1 && path[end - 1] == '/')
		end--;
	for (start = end; start > 0 && path[start - 1] != '/'; start--)
		;
	snprintf(out, NAME_MAX + 1, "%.*s", start < end ? (int)(end - start) : 1,
		 start < end ? path + start : "/");
}

static int find(const struct container_root *root, const char *path, struct stat *stat)
{
	const int fd = tree_open(root->fd, path, O_PATH | O_NOFOLLOW, 0);

	return fd < 0 ? fd : fstat(fd, stat) < 0 ? -errno : fd;
}

static int fail(struct error *error, int rc, const char *path)
{
	return error_set(error, rc, "%.300s: %s", path, strerror(-rc));
}

/* -- what is there ---------------------------------------------------------------------------- */

/* Go's os.FileMode, which has bits of its own above the permissions. */
static uint32_t go_mode(mode_t mode)
{
	static const struct {
		mode_t type;
		uint32_t bits;
	} types[] = {{S_IFDIR, 1U << 31},  {S_IFLNK, 1U << 27}, {S_IFIFO, 1U << 25},
		     {S_IFSOCK, 1U << 24}, {S_IFBLK, 1U << 26}, {S_IFCHR, 1U << 26 | 1U << 21}};
	uint32_t bits = mode & 0777;

	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		if ((mode & S_IFMT) == types[i].type)
			bits |= types[i].bits;
	}
	return bits | (mode & S_ISUID ? 1U << 23 : 0) | (mode & S_ISGID ? 1U << 22 : 0) |
	       (mode & S_ISVTX ? 1U << 20 : 0);
}

/* Where a link leads in the end, as the container would say it. */
static void follow(const struct container_root *root, const char *path, int found,
		   char out[PATH_MAX])
{
	AUTO_FD int target = tree_open(root->fd, path, O_PATH, 0);
	const size_t above = strlen(root->path);
	char itself[32], text[PATH_MAX], joined[2 * PATH_MAX];
	ssize_t length;

	snprintf(itself, sizeof(itself), "/proc/self/fd/%d", target);
	length = target < 0 ? -1 : readlink(itself, text, sizeof(text) - 1);
	if (length >= (ssize_t)above && !memcmp(text, root->path, above)) {
		text[length] = '\0';
		strcpy(out, text[above] ? text + above : "/");
		return;
	}
	/* It leads nowhere: by its text. */
	length = readlinkat(found, "", text, sizeof(text) - 1);
	text[length < 0 ? 0 : length] = '\0';
	snprintf(joined, sizeof(joined), "%.*s/%s",
		 *text == '/' ? 0 : (int)(strrchr(path, '/') - path), path, text);
	clean_path(joined);
	snprintf(out, PATH_MAX, "%.*s", PATH_MAX - 1, joined);
}

int copy_stat(const struct container_root *root, const char *path, json_t **out,
	      struct error *error)
{
	char full[PATH_MAX], name[NAME_MAX + 1], target[PATH_MAX] = "", when[32] = "", time[64];
	struct stat stat;
	struct tm parts;
	int rc = absolute(path, full);
	AUTO_FD int found = rc < 0 ? rc : find(root, full, &stat);

	if (found < 0)
		return fail(error, found, path);
	if (S_ISLNK(stat.st_mode))
		follow(root, full, found, target);
	base_of(full, name);
	if (gmtime_r(&stat.st_mtim.tv_sec, &parts))
		strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%S", &parts);
	snprintf(time, sizeof(time), "%s.%09ldZ", when, stat.st_mtim.tv_nsec);
	*out = json_pack("{s:s, s:I, s:I, s:s, s:s}", "name", name, "size",
			 (json_int_t)stat.st_size, "mode", (json_int_t)go_mode(stat.st_mode),
			 "mtime", time, "linkTarget", target);
	return *out ? 0 : error_set(error, -EINVAL, "%.300s: its name is not valid UTF-8", path);
}

/* -- out -------------------------------------------------------------------------------------- */

int copy_out(const struct container_root *root, const char *path, const struct tar_sink *sink,
	     const atomic_bool *cancel, struct error *error)
{
	char full[PATH_MAX], name[NAME_MAX + 1];
	const struct tar_tree tree = {.name = name, .cancel = cancel};
	struct stat stat;
	char *slash;
	int rc = absolute(path, full);
	AUTO_FD int found = rc < 0 ? rc : find(root, full, &stat);

	if (found < 0)
		return fail(error, found, path);
	base_of(full, name);
	if (S_ISDIR(stat.st_mode)) {
		AUTO_FD int folder = tree_open(root->fd, full, O_PATH | O_DIRECTORY, 0);
		return folder < 0 ? fail(error, folder, path)
				  : tar_tree_write(folder, ".", &tree, sink, error);
	}
	slash = strrchr(full, '/');
	*slash = '\0';
	AUTO_FD int folder = tree_open(root->fd, *full ? full : "/", O_PATH | O_DIRECTORY, 0);
	return folder < 0 ? fail(error, folder, path)
			  : tar_tree_write(folder, slash + 1, &tree, sink, error);
}

/* -- in --------------------------------------------------------------------------------------- */

struct unpacking {
	const struct container_root *root;
	const struct copy_in *wanted;
	const atomic_bool *cancel;
	struct error *error;
	char folder[PATH_MAX];
};

static uint64_t mount_of(int fd)
{
	struct statx found;

	return syscall(SYS_statx, fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &found) ? 0
									       : found.stx_mnt_id;
}

static int check_folder(const struct unpacking *unpacking)
{
	const struct container_root *root = unpacking->root;
	AUTO_FD int folder = tree_open(root->fd, unpacking->folder, O_PATH, 0);
	struct statvfs place;
	struct stat stat;

	if (folder < 0 || fstat(folder, &stat) < 0)
		return fail(unpacking->error, folder < 0 ? folder : -errno, unpacking->folder);
	if (!S_ISDIR(stat.st_mode))
		return error_set(unpacking->error, -EINVAL, "extraction point is not a directory");
	if (mount_of(folder) == mount_of(root->fd))
		return root->read_only ? error_set(unpacking->error, -EINVAL,
						   "container rootfs is marked read-only")
				       : 0;
	return !fstatvfs(folder, &place) && place.f_flag & ST_RDONLY
		   ? error_set(unpacking->error, -EINVAL, "mounted volume is marked read-only")
		   : 0;
}

/* A folder and a file do not take each other's place. */
static int check_kind(const struct unpacking *unpacking, const char *path, bool folder)
{
	struct stat stat;
	AUTO_FD int found = find(unpacking->root, path, &stat);

	if (found < 0 || S_ISDIR(stat.st_mode) == folder)
		return 0;
	return error_set(unpacking->error, -EINVAL,
			 folder ? "cannot overwrite non-directory \"%.300s\" with directory"
				: "cannot overwrite directory \"%.300s\" with non-directory",
			 path);
}

/* In the archive's folder, not above it. */
static int join(const struct unpacking *unpacking, const char *name, char out[PATH_MAX])
{
	char clean[PATH_MAX];
	const int rc = name ? layer_path_clean(name, clean, sizeof(clean)) : -EINVAL;

	return rc < 0 || snprintf(out, PATH_MAX, "%s/%s", unpacking->folder, clean) >= PATH_MAX
		   ? error_set(unpacking->error, -EINVAL,
			       "%.200s: is not a path that archives may hold", name ? name : "")
		   : 0;
}

static int put_entry(const struct unpacking *unpacking, struct archive *tar,
		     struct archive_entry *entry)
{
	const char *link = archive_entry_hardlink(entry);
	char path[PATH_MAX], target[PATH_MAX];
	int rc = join(unpacking, archive_entry_pathname(entry), path);

	if (!rc && link)
		rc = join(unpacking, link, target);
	if (!rc && unpacking->wanted->keeps_kind)
		rc = check_kind(unpacking, path, archive_entry_filetype(entry) == AE_IFDIR);
	if (rc < 0)
		return rc;
	archive_entry_set_pathname(entry, path);
	if (link)
		archive_entry_set_hardlink(entry, target);
	if (unpacking->wanted->gives_to_user) {
		archive_entry_set_uid(entry, unpacking->root->uid);
		archive_entry_set_gid(entry, unpacking->root->gid);
	}
	rc = file_entry_make(unpacking->root->fd, tar, entry, unpacking->cancel, unpacking->error);
	return rc < 0 ? rc : 0;
}

static int unpack(const struct unpacking *unpacking, struct archive *tar, int fd)
{
	struct archive_entry *entry;
	int rc = archive_read_open_fd(tar, fd, BLOCK), done = 0;

	while (rc == ARCHIVE_OK &&
	       ((rc = archive_read_next_header(tar, &entry)) == ARCHIVE_OK || rc == ARCHIVE_WARN)) {
		if (unpacking->cancel && *unpacking->cancel)
			return error_set(unpacking->error, -ECANCELED, "canceled");
		done = put_entry(unpacking, tar, entry);
		if (done < 0)
			return done;
		rc = ARCHIVE_OK;
	}
	return rc == ARCHIVE_EOF ? 0
				 : error_set(unpacking->error, -EINVAL, "the archive: %s",
					     archive_error_string(tar));
}

int copy_in(const struct container_root *root, int fd, const struct copy_in *wanted,
	    const atomic_bool *cancel, struct error *error)
{
	struct unpacking unpacking = {
	    .root = root, .wanted = wanted, .cancel = cancel, .error = error};
	struct archive *tar;
	int rc = absolute(wanted->path, unpacking.folder);

	rc = rc < 0 ? fail(error, rc, wanted->path) : check_folder(&unpacking);
	if (rc < 0)
		return rc;
	tar = archive_read_new();
	if (!tar)
		return error_set(error, -ENOMEM, "out of memory");
	archive_read_support_filter_gzip(tar);
	archive_read_support_filter_zstd(tar);
	archive_read_support_filter_xz(tar);
	archive_read_support_filter_bzip2(tar);
	archive_read_support_format_tar(tar);
	rc = unpack(&unpacking, tar, fd);
	archive_read_free(tar);
	return rc;
}
