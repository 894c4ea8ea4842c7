/* SPDX-License-Identifier: BSD-2-Clause */
/* docker cp, by the rules of dockerd's daemon/archive.go. */
#include "agent/container/files/copy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <archive_entry.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"
#include "tests/unit/alone.h"

#define ROOT "/tmp/root"

enum { TAR_MAX = 256 << 10 };

/* As Go's io/fs has them. */
enum go_mode {
	GO_LINK = 1 << 27,
	GO_DEVICE = 1 << 26,
	GO_PIPE = 1 << 25,
	GO_SOCKET = 1 << 24,
	GO_SETUID = 1 << 23,
	GO_SETGID = 1 << 22,
	GO_CHARACTER = 1 << 21,
	GO_STICKY = 1 << 20,
};
#define GO_FOLDER (1LL << 31)

static int set_up(void **state)
{
	static struct container_root root;

	alone_write(ROOT "/etc/file", "text\n");
	alone_write("/tmp/outside", "secret\n");
	root = (struct container_root){
	    .fd = open(ROOT, O_PATH | O_DIRECTORY), .path = ROOT, .uid = 7, .gid = 8};
	*state = &root;
	return root.fd < 0;
}

static int tear_down(void **state)
{
	close(((struct container_root *)*state)->fd);
	return tree_delete(AT_FDCWD, ROOT);
}

/* -- what is there ---------------------------------------------------------------------------- */
static void assert_stat(const struct container_root *root, const char *path, const char *name,
			int64_t mode, const char *target)
{
	AUTO_JSON json_t *found = NULL;
	struct error error = {0};

	if (copy_stat(root, path, &found, &error))
		fail_msg("%s: %s", path, error.message);
	assert_string_equal(json_text(found, "name"), name);
	assert_int_equal(json_number_or(found, "mode", -1), mode);
	assert_string_equal(json_text(found, "linkTarget"), target);
}

static void what_a_path_stands_for(void **state)
{
	const struct container_root *root = *state;

	chmod(ROOT, 0755);
	chmod(ROOT "/etc", 01750);
	chmod(ROOT "/etc/file", 06640);
	assert_int_equal(symlink("/etc/../../../etc", ROOT "/link"), 0);
	assert_int_equal(symlink("file", ROOT "/etc/near"), 0);
	assert_int_equal(symlink("gone/../away", ROOT "/etc/nowhere"), 0);
	assert_int_equal(symlink("/gone/./away", ROOT "/etc/far"), 0);
	assert_int_equal(symlink("/", ROOT "/top"), 0);
	assert_int_equal(mkfifo(ROOT "/pipe", 0600), 0);
	assert_int_equal(mknod(ROOT "/null", S_IFCHR | 0600, makedev(1, 3)), 0);
	assert_int_equal(mknod(ROOT "/disk", S_IFBLK | 0600, makedev(7, 0)), 0);
	assert_int_equal(mknod(ROOT "/socket", S_IFSOCK | 0600, 0), 0);
	assert_stat(root, "/", "/", GO_FOLDER | 0755, "");
	assert_stat(root, "", "/", GO_FOLDER | 0755, "");
	assert_stat(root, "etc", "etc", GO_FOLDER | GO_STICKY | 0750, "");
	assert_stat(root, "/etc/", "etc", GO_FOLDER | GO_STICKY | 0750, "");
	assert_stat(root, "/etc/.", ".", GO_FOLDER | GO_STICKY | 0750, "");
	assert_stat(root, ".", ".", GO_FOLDER | 0755, "");
	assert_stat(root, "../../etc//x/../file", "file", GO_SETUID | GO_SETGID | 0640, "");
	/* A link, or with a "/" what it leads to. */
	assert_stat(root, "/link", "link", GO_LINK | 0777, "/etc");
	assert_stat(root, "/link/", "link", GO_FOLDER | GO_STICKY | 0750, "");
	assert_stat(root, "/link/near", "near", GO_LINK | 0777, "/etc/file");
	assert_stat(root, "/etc/nowhere", "nowhere", GO_LINK | 0777, "/etc/away");
	assert_stat(root, "/etc/far", "far", GO_LINK | 0777, "/gone/away");
	assert_stat(root, "/top", "top", GO_LINK | 0777, "/");
	assert_stat(root, "/pipe", "pipe", GO_PIPE | 0600, "");
	assert_stat(root, "/null", "null", GO_DEVICE | GO_CHARACTER | 0600, "");
	assert_stat(root, "/disk", "disk", GO_DEVICE | 0600, "");
	assert_stat(root, "/socket", "socket", GO_SOCKET | 0600, "");
}

static void its_size_and_time(void **state)
{
	const struct timespec times[2] = {{0, 0}, {1000000000, 5000}};
	AUTO_JSON json_t *found = NULL;
	struct error error;

	assert_int_equal(utimensat(AT_FDCWD, ROOT "/etc/file", times, 0), 0);
	assert_int_equal(copy_stat(*state, "/etc/file", &found, &error), 0);
	assert_int_equal(json_number_or(found, "size", 0), 5);
	assert_string_equal(json_text(found, "mtime"), "2001-09-09T01:46:40.000005000Z");
}

static void what_is_not_there(void **state)
{
	char longest[PATH_MAX + 1];
	json_t *found;
	struct error error;

	assert_int_equal(symlink("/tmp/outside", ROOT "/out"), 0);
	assert_int_equal(copy_stat(*state, "/absent", &found, &error), -ENOENT);
	assert_string_equal(error.message, "/absent: No such file or directory");
	assert_int_equal(copy_stat(*state, "/out/", &found, &error),
			 -ENOENT); /* in the root it leads nowhere */
	assert_int_equal(copy_stat(*state, "/etc/file/", &found, &error), -ENOTDIR);
	memset(longest, 'a', PATH_MAX);
	longest[PATH_MAX] = '\0';
	assert_int_equal(copy_stat(*state, longest, &found, &error), -ENAMETOOLONG);
	longest[PATH_MAX - 1] = '\0';
	assert_int_equal(copy_stat(*state, longest, &found, &error), -ENAMETOOLONG);
}

/* -- out -------------------------------------------------------------------------------------- */
struct bytes {
	size_t length;
	char at[TAR_MAX];
};

static int put(void *arg, const void *bytes, size_t size)
{
	struct bytes *all = arg;

	assert_true(all->length + size <= TAR_MAX);
	memcpy(all->at + all->length, bytes, size);
	all->length += size;
	return 0;
}

/* "name name=text ..." of a copy. */
static const char *packed(const struct container_root *root, const char *path)
{
	static struct bytes all;
	static char text[1024];
	struct archive *tar;
	struct archive_entry *entry;
	struct error error = {0};

	all.length = 0;
	text[0] = '\0';
	if (copy_out(root, path, &(struct tar_sink){put, &all}, NULL, &error))
		return strcpy(text, error.message);
	tar = archive_read_new();
	archive_read_support_format_tar(tar);
	assert_int_equal(archive_read_open_memory(tar, all.at, all.length), ARCHIVE_OK);
	while (archive_read_next_header(tar, &entry) == ARCHIVE_OK) {
		char part[256] = "";
		const char *link = archive_entry_symlink(entry);

		(void)archive_read_data(tar, part, sizeof(part) - 1);
		part[strcspn(part, "\n")] = '\0';
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s%s%s%s ",
			 archive_entry_pathname(entry), *part ? "=" : "", part, link ? ">" : "",
			 link ? link : "");
	}
	archive_read_free(tar);
	return text;
}

static void out_it_goes_by_its_last_name(void **state)
{
	const struct container_root *root = *state;

	assert_int_equal(symlink("etc", ROOT "/link"), 0);
	alone_write(ROOT "/top", "high\n");
	assert_string_equal(packed(root, "/etc/file"), "file=text ");
	assert_string_equal(packed(root, "top"), "top=high ");
	assert_string_equal(packed(root, "/etc"), "etc/ etc/file=text ");
	assert_string_equal(packed(root, "/etc/."), "./ ./file=text ");
	assert_string_equal(packed(root, "/link"), "link>etc ");
	assert_string_equal(packed(root, "/link/"), "link/ link/file=text ");
	assert_string_equal(packed(root, "/link/file"), "file=text ");
	assert_string_equal(packed(root, "/absent"), "/absent: No such file or directory");
}

/* -- in --------------------------------------------------------------------------------------- */
struct item {
	const char *name, *text; /* text NULL: a folder */
	const char *hard_link;
};

static int pack(const struct item *items, size_t count)
{
	struct archive *tar = archive_write_new();
	FILE *file = tmpfile();

	archive_write_set_format_pax_restricted(tar);
	archive_write_add_filter_gzip(tar);
	assert_int_equal(archive_write_open_FILE(tar, file), ARCHIVE_OK);
	for (size_t i = 0; i < count; i++) {
		struct archive_entry *entry = archive_entry_new();
		const size_t length = items[i].text ? strlen(items[i].text) : 0;

		archive_entry_set_pathname(entry, items[i].name);
		archive_entry_set_mode(entry, items[i].text ? S_IFREG | 0640 : S_IFDIR | 0750);
		archive_entry_set_uid(entry, 1234);
		archive_entry_set_gid(entry, 1235);
		if (items[i].hard_link)
			archive_entry_set_hardlink(entry, items[i].hard_link);
		else
			archive_entry_set_size(entry, (la_int64_t)length);
		assert_int_equal(archive_write_header(tar, entry), ARCHIVE_OK);
		if (length && !items[i].hard_link)
			assert_int_equal(archive_write_data(tar, items[i].text, length), length);
		archive_entry_free(entry);
	}
	archive_write_free(tar);
	rewind(file);
	const int fd = dup(fileno(file));

	fclose(file);
	return fd;
}

static int unpack(const struct container_root *root, const struct copy_in *wanted,
		  const struct item *items, size_t count, struct error *error)
{
	AUTO_FD int fd = pack(items, count);

	error->message[0] = '\0';
	return copy_in(root, fd, wanted, NULL, error);
}

static void in_it_keeps_names_texts_and_owners(void **state)
{
	static const struct item items[] = {{"sub", NULL, NULL},
					    {"sub/deep", "deep\n", NULL},
					    {"file", "new\n", NULL},
					    {"hard", "", "sub/deep"}};
	struct stat one, other;
	struct error error;

	for (int given = 0; given < 2; given++) {
		const struct copy_in wanted = {.path = "etc/../etc/", .gives_to_user = given};

		if (unpack(*state, &wanted, items, 4, &error))
			fail_msg("%s", error.message);
		assert_string_equal(error.message, "");
		assert_string_equal(alone_read(ROOT "/etc/file"), "new\n");
		assert_string_equal(alone_read(ROOT "/etc/sub/deep"), "deep\n");
		assert_int_equal(stat(ROOT "/etc/sub/deep", &one), 0);
		assert_int_equal(stat(ROOT "/etc/hard", &other), 0);
		assert_int_equal(one.st_ino, other.st_ino);
		assert_int_equal(one.st_mode, S_IFREG | 0640);
		assert_int_equal(one.st_uid, given ? 7 : 1234);
		assert_int_equal(one.st_gid, given ? 8 : 1235);
	}
}

static void a_file_and_a_folder_keep_their_kinds_if_asked(void **state)
{
	static const struct {
		struct item item;
		const char *error;
	} cases[] = {
	    {{"etc", "x", NULL}, "cannot overwrite directory \"//etc\" with non-directory"},
	    {{"etc/file", NULL, NULL},
	     "cannot overwrite non-directory \"//etc/file\" with directory"},
	    {{"etc/file", "x", NULL}, NULL},
	    {{"etc", NULL, NULL}, NULL},
	    {{"fresh", "x", NULL}, NULL},
	};
	struct error error;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const struct copy_in wanted = {.path = "/", .keeps_kind = true};

		assert_int_equal(unpack(*state, &wanted, &cases[i].item, 1, &error),
				 cases[i].error ? -EINVAL : 0);
		if (cases[i].error)
			assert_string_equal(error.message, cases[i].error);
	}
	/* Else they take each other's place. */
	assert_int_equal(unpack(*state, &(struct copy_in){.path = "/"},
				&(struct item){"etc/file", NULL, NULL}, 1, &error),
			 0);
	assert_int_equal(access(ROOT "/etc/file/.", F_OK), 0);
}

static void what_nothing_goes_into(void **state)
{
	static const struct item item = {"evil", "x", NULL}, above = {"../../evil", "x", NULL},
				 linked = {"hard", "", "../../outside"};
	static const struct {
		const char *path;
		const struct item *item;
		int rc;
		const char *error;
	} cases[] = {
	    {"/absent", &item, -ENOENT, "/absent: No such file or directory"},
	    {"/out", &item, -ENOENT, "/out: No such file or directory"},
	    {"/etc/file", &item, -EINVAL, "extraction point is not a directory"},
	    {"/etc", &above, -EINVAL, "../../evil: is not a path that archives may hold"},
	    {"/etc", &linked, -EINVAL, "../../outside: is not a path that archives may hold"},
	};
	struct error error;

	assert_int_equal(symlink("/tmp", ROOT "/out"), 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const struct copy_in wanted = {.path = cases[i].path};

		assert_int_equal(unpack(*state, &wanted, cases[i].item, 1, &error), cases[i].rc);
		assert_string_equal(error.message, cases[i].error);
	}
	assert_int_not_equal(access("/tmp/evil", F_OK), 0);
}

static void what_is_read_only(void **state)
{
	struct container_root root = *(struct container_root *)*state;
	const struct item item = {"file", "x", NULL};
	struct error error;

	assert_int_equal(mkdir(ROOT "/volume", 0755), 0);
	assert_int_equal(mount("tmpfs", ROOT "/volume", "tmpfs", 0, NULL), 0);
	root.read_only = true;
	assert_int_equal(unpack(&root, &(struct copy_in){.path = "/etc"}, &item, 1, &error),
			 -EINVAL);
	assert_string_equal(error.message, "container rootfs is marked read-only");
	assert_int_equal(unpack(&root, &(struct copy_in){.path = "/volume"}, &item, 1, &error), 0);
	assert_string_equal(alone_read(ROOT "/volume/file"), "x");
	assert_int_equal(mount(NULL, ROOT "/volume", NULL, MS_REMOUNT | MS_RDONLY, NULL), 0);
	root.read_only = false;
	assert_int_equal(unpack(&root, &(struct copy_in){.path = "/volume"}, &item, 1, &error),
			 -EINVAL);
	assert_string_equal(error.message, "mounted volume is marked read-only");
	assert_int_equal(umount(ROOT "/volume"), 0);
}

static void what_is_no_archive_or_is_canceled(void **state)
{
	const struct copy_in wanted = {.path = "/"};
	const struct item item = {"late", "x", NULL};
	const atomic_bool cancel = true;
	AUTO_FD int damaged = open(ROOT "/etc/file", O_RDONLY), good = pack(&item, 1);
	struct error error;

	assert_int_equal(copy_in(*state, damaged, &wanted, NULL, &error), -EINVAL);
	assert_memory_equal(error.message, "the archive: ", 13);
	assert_int_equal(copy_in(*state, good, &wanted, &cancel, &error), -ECANCELED);
	assert_int_not_equal(access(ROOT "/late", F_OK), 0);
	assert_int_equal(unpack(*state, &wanted, NULL, 0, &error), 0); /* an empty one is one */
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(what_a_path_stands_for),
	    CASE(its_size_and_time),
	    CASE(what_is_not_there),
	    CASE(out_it_goes_by_its_last_name),
	    CASE(in_it_keeps_names_texts_and_owners),
	    CASE(a_file_and_a_folder_keep_their_kinds_if_asked),
	    CASE(what_nothing_goes_into),
	    CASE(what_is_read_only),
	    CASE(what_is_no_archive_or_is_canceled),
	};

	alone_enter();
	return cmocka_run_group_tests_name("copy", tests, NULL, NULL);
}
