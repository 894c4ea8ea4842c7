/* SPDX-License-Identifier: BSD-2-Clause */
/* Folders whose content a stranger made: whatever lies in them, nothing outside is read, changed or removed. */
#include "control/base/rooted.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[64];
static int base, root; /* the test's folder, and "root" in it: what is beside that is outside */

static void shell(const char *command)
{
	char text[1024];

	snprintf(text, sizeof(text), "cd %s && umask 022 && %s", folder, command);
	if (system(text))
		fail_msg("%s", command);
}

static int set_up(void **state)
{
	(void)state;
	if (geteuid() != 0)
		exit(77);
	strcpy(folder, "/tmp/rooted-test-XXXXXX");
	if (!mkdtemp(folder))
		return -1;
	shell("mkdir -p root/etc && echo inside > root/etc/name && echo outside > name && mkdir "
	      "kept && touch kept/file");
	base = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	root = openat(base, "root", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return root < 0;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	close(root);
	close(base);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

static void reads(const char *path, const char *wanted)
{
	char text[32] = "";
	const int fd = tree_open_file(root, path);

	assert_true(fd >= 0);
	assert_int_equal(read(fd, text, sizeof(text) - 1), strlen(wanted));
	assert_string_equal(text, wanted);
	close(fd);
}

static void links_lead_inside(void **state)
{
	(void)state;
	shell("ln -s /etc/name root/absolute; ln -s ../../../../etc/name root/etc/up; ln -s / "
	      "root/etc/top; "
	      "ln -s round root/round; ln -s /proc/self/root root/magic");
	reads("/etc/name", "inside\n");
	reads("absolute", "inside\n");
	reads("etc/up", "inside\n");
	reads("../../etc/top/etc/name", "inside\n");
	assert_int_equal(tree_open(root, "../name", O_RDONLY, 0), -ENOENT);
	assert_int_equal(tree_open(root, "round", O_RDONLY, 0), -ELOOP);
	assert_int_equal(tree_open(root, "magic/etc", O_RDONLY, 0), -ENOENT); /* it has no /proc */
}

/* Opening a pipe would wait, and a device may do something. */
static void files_alone_are_read(void **state)
{
	(void)state;
	shell("mkfifo root/pipe && mknod root/null c 1 3");
	assert_int_equal(tree_open_file(root, "pipe"), -EINVAL);
	assert_int_equal(tree_open_file(root, "null"), -EINVAL);
	assert_int_equal(tree_open_file(root, "etc"), -EINVAL);
	assert_int_equal(tree_open_file(root, "none"), -ENOENT);
}

static mode_t mode_of(const char *path)
{
	struct stat stat;

	assert_int_equal(fstatat(base, path, &stat, AT_SYMLINK_NOFOLLOW), 0);
	return stat.st_mode & 07777;
}

static void folders_are_made_inside(void **state)
{
	(void)state;
	shell("ln -s /srv root/data && mkdir -m 700 root/srv");
	assert_int_equal(tree_make_folder(root, "/data//a/b/", 01777), 0);
	assert_int_equal(mode_of("root/srv"), 0700); /* it was there */
	assert_int_equal(mode_of("root/srv/a"), 01777);
	assert_int_equal(mode_of("root/srv/a/b"), 01777);
	assert_int_equal(tree_make_folder(root, "data/a/b", 0700), 0);
	assert_int_equal(mode_of("root/srv/a/b"), 01777);
	assert_int_equal(tree_make_folder(root, "", 0700), 0);
	assert_int_equal(tree_make_folder(root, "etc/name/x", 0700), -ENOTDIR);
	/* The link leads to what is not there, also where that is outside. */
	shell("ln -s /nowhere root/dangling");
	assert_int_equal(tree_make_folder(root, "dangling/x", 0700), -ENOENT);
}

static void what_is_removed_is_below(void **state)
{
	(void)state;
	shell("mkdir -p root/d/e/f && touch root/d/e/f/x root/d/y && ln -s ../../../kept "
	      "root/d/e/out && ln -s ../kept root/link");
	assert_int_equal(tree_delete(root, "d"), 0);
	assert_int_equal(tree_delete(root, "link"), 0);
	assert_int_equal(tree_delete(root, "etc/name"), 0);
	assert_int_equal(tree_delete(root, "none"), 0);
	shell("test \"$(ls -A root)\" = etc && test \"$(ls root/etc)\" = '' && test -e kept/file");
}

static void what_is_mounted_stays(void **state)
{
	char at[96];

	(void)state;
	if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
		skip();
	shell("mkdir -p root/d/disk");
	snprintf(at, sizeof(at), "%s/root/d/disk", folder);
	assert_int_equal(mount("none", at, "tmpfs", 0, NULL), 0);
	shell("touch root/d/disk/file");
	assert_int_equal(tree_delete(root, "d"), -EBUSY);
	shell("test -e root/d/disk/file");
	assert_int_equal(umount(at), 0);
	assert_int_equal(tree_delete(root, "d"), 0);
}

static void too_deep(void **state)
{
	int at = dup(root);

	(void)state;
	for (int i = 0; i < TREE_DEPTH_MAX + 3; i++) {
		const int next =
		    mkdirat(at, "d", 0700) ? -1 : openat(at, "d", O_RDONLY | O_CLOEXEC);

		assert_true(next >= 0);
		close(at);
		at = next;
	}
	close(at);
	assert_int_equal(tree_delete(root, "d"), -ELOOP);
	shell("mkdir copy");
	at = openat(base, "copy", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	assert_int_equal(tree_copy(root, at), -ELOOP);
	close(at);
}

static void a_copy_is_the_same(void **state)
{
	int copy;

	(void)state;
	shell("cd root && chmod 2750 . && chown 5:6 . && mkdir -m 711 d && echo text > d/file && "
	      "chown 7:8 d/file && "
	      "chmod 4755 d/file && ln -s ../../name d/link && chown -h 9:9 d/link && mkfifo "
	      "d/pipe && "
	      "touch -d @1000000000 d/file && touch -h -d @1100000000 d/link && touch -d "
	      "@1200000000 d && mkdir ../copy");
	copy = openat(base, "copy", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	assert_int_equal(tree_copy(root, copy), 0);
	shell("rm root/d/pipe && touch -d @1200000000 root/d copy/d && "
	      "list() { (cd $1 && find . -printf '%p %y %m %U:%G %l\\n' | sort; find d -type f -o "
	      "-type l | sort | xargs -n 1 stat -c %Y; "
	      "cat d/file); } && list root > a && list copy > b && cmp a b");
	assert_int_equal(tree_copy(root, copy), -EEXIST); /* nothing is written over */
	close(copy);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(links_lead_inside),
	    CASE(files_alone_are_read),
	    CASE(folders_are_made_inside),
	    CASE(what_is_removed_is_below),
	    CASE(too_deep),
	    CASE(a_copy_is_the_same),
	    CASE(what_is_mounted_stays), /* last: it has its own mounts from here on */
	};

	return cmocka_run_group_tests_name("rooted", tests, NULL, NULL);
}
