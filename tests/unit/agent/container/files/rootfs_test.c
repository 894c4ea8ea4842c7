/* SPDX-License-Identifier: BSD-2-Clause */
/* A container's root over its image's layers. */
#include "agent/container/files/rootfs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/rooted.h"
#include "tests/unit/alone.h"

#define LAYERS "/tmp/layers"
#define FOLDER "/tmp/container"

static int set_up(void **state)
{
	(void)state;
	alone_write(LAYERS "/low/file", "low\n");
	alone_write(LAYERS "/low/below", "below\n");
	alone_write(LAYERS "/high/file", "high\n");
	return mkdir(FOLDER, 0755);
}

static int tear_down(void **state)
{
	(void)state;
	return rootfs_unmount(FOLDER) || tree_delete(AT_FDCWD, FOLDER) ||
	       tree_delete(AT_FDCWD, LAYERS);
}

static void mount_it(const char *lower)
{
	struct error error = {0};

	if (rootfs_mount(FOLDER, LAYERS, lower, &error))
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
}

static void the_topmost_layer_counts_and_none_changes(void **state)
{
	struct stat stat_;
	char *before = getcwd(NULL, 0), *after;

	(void)state;
	umask(077);
	assert_false(rootfs_is_mounted(FOLDER));
	mount_it("high:low");
	umask(022);
	assert_true(rootfs_is_mounted(FOLDER));
	assert_string_equal(alone_read(FOLDER "/merged/file"), "high\n");
	assert_string_equal(alone_read(FOLDER "/merged/below"), "below\n");
	/* Whoever the container's user is may look. */
	assert_int_equal(stat(FOLDER "/merged", &stat_), 0);
	assert_int_equal(stat_.st_mode & 0777, 0755);
	alone_write(FOLDER "/merged/file", "own\n");
	assert_string_equal(alone_read(FOLDER "/upper/file"), "own\n");
	assert_string_equal(alone_read(LAYERS "/high/file"), "high\n");
	after = getcwd(NULL, 0);
	assert_string_equal(before, after); /* it is a process' only one */
	free(before);
	free(after);
	assert_int_equal(rootfs_unmount(FOLDER), 0);
	assert_false(rootfs_is_mounted(FOLDER));
	assert_int_equal(rootfs_unmount(FOLDER), 0);
	/* Again, with what was written. */
	mount_it("high:low");
	assert_string_equal(alone_read(FOLDER "/merged/file"), "own\n");
}

static void an_image_without_layers_is_empty(void **state)
{
	(void)state;
	mount_it("");
	assert_int_equal(access(FOLDER "/merged", W_OK), 0);
	assert_int_equal(rootfs_unmount(FOLDER), 0);
	assert_int_equal(rootfs_unmount("/tmp/absent"), 0);
	assert_int_equal(rootfs_unmount(LAYERS "/low/file"), -ENOTDIR);
	assert_false(rootfs_is_mounted("/tmp/absent"));
}

static void what_cannot_be_mounted(void **state)
{
	AUTO_FREE char *many = malloc(4096);
	struct error error;

	(void)state;
	assert_int_equal(rootfs_mount(FOLDER, LAYERS, "absent", &error), -ENOENT);
	assert_string_equal(error.message, "cannot mount the container's root at " FOLDER
					   "/merged: No such file or directory");
	assert_int_equal(rootfs_mount(FOLDER, "/tmp/absent", "low", &error), -ENOENT);
	assert_int_equal(rootfs_mount("/tmp/absent", LAYERS, "low", &error), -ENOENT);
	/* The kernel reads one page of options, and would leave out the rest. */
	for (int i = 0; i < 1024; i++)
		memcpy(many + 4 * i, i < 1023 ? "low:" : "low", 4);
	assert_int_equal(rootfs_mount(FOLDER, LAYERS, many, &error), -ENAMETOOLONG);
	assert_string_equal(error.message,
			    FOLDER ": the path is too long to mount 4095 bytes of layers");
}

static void users_are_those_of_the_root(void **state)
{
	static const char *const groups[] = {"more", "77", NULL};
	AUTO_FD int root = open(LAYERS "/low", O_RDONLY | O_DIRECTORY);
	struct passwd_user user;
	struct error error;

	(void)state;
	/* Without these files there are numbers alone. */
	assert_int_equal(rootfs_user(root, "5", NULL, &user, &error), 0);
	assert_int_equal(user.uid, 5);
	assert_int_equal(rootfs_user(root, "root:more", NULL, &user, &error), -ENOENT);
	alone_write(LAYERS "/low/etc/passwd", "web:x:1000:1001::/www:/bin/sh\n");
	alone_write(LAYERS "/low/etc/group", "more:x:55:\n");
	assert_int_equal(rootfs_user(root, "web", groups, &user, &error), 0);
	assert_int_equal(user.uid, 1000);
	assert_int_equal(user.gid, 1001);
	assert_string_equal(user.home, "/www");
	assert_int_equal(user.group_count, 2);
	assert_int_equal(user.groups[0] + user.groups[1], 55 + 77);
	/* What is no file is not opened. */
	assert_int_equal(unlink(LAYERS "/low/etc/group"), 0);
	assert_int_equal(mkfifo(LAYERS "/low/etc/group", 0600), 0);
	assert_int_equal(rootfs_user(root, "web", NULL, &user, &error), -EINVAL);
	assert_non_null(strstr(error.message, "/etc/group"));
}

static void a_new_volume_has_what_the_root_has(void **state)
{
	AUTO_FD int root = open(LAYERS "/low", O_RDONLY | O_DIRECTORY);
	struct error error;

	(void)state;
	alone_write(LAYERS "/low/data/sub/seed", "seed\n");
	assert_int_equal(mkdir(FOLDER "/volume", 0755), 0);
	assert_int_equal(rootfs_copy_out(root, "/absent", FOLDER "/volume", &error), 0);
	assert_int_equal(rootfs_copy_out(root, "/file", FOLDER "/volume", &error), 0);
	assert_int_equal(rmdir(FOLDER "/volume"), 0); /* still empty */
	assert_int_equal(rootfs_copy_out(root, "/data", FOLDER "/volume", &error), -ENOENT);
	assert_string_equal(error.message,
			    "cannot fill the volume for /data: No such file or directory");
	assert_int_equal(mkdir(FOLDER "/volume", 0755), 0);
	error = (struct error){0};
	assert_int_equal(rootfs_copy_out(root, "/data", FOLDER "/volume", &error), 0);
	assert_string_equal(error.message, "");
	assert_string_equal(alone_read(FOLDER "/volume/sub/seed"), "seed\n");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(the_topmost_layer_counts_and_none_changes),
	    CASE(an_image_without_layers_is_empty),
	    CASE(what_cannot_be_mounted),
	    CASE(users_are_those_of_the_root),
	    CASE(a_new_volume_has_what_the_root_has),
	};

	alone_enter();
	return cmocka_run_group_tests_name("rootfs", tests, NULL, NULL);
}
