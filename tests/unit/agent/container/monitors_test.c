/* SPDX-License-Identifier: BSD-2-Clause */
/* Where containers and monitors are among the control groups, which are plain files here. */
#include "agent/container/monitors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "control/base/rooted.h"
#include "tests/unit/alone.h"

#define TOP  "/sys/fs/cgroup"
#define UNIT "/fairlead.slice/fairlead-containers.service"

static const char *const trees[] = {TOP, TOP "/unified", TOP "/systemd"};

static const char *at(const char *tree, const char *name)
{
	static char path[256];

	snprintf(path, sizeof(path), "%s%s", tree, name);
	return path;
}

static int tear_down(void **state)
{
	(void)state;
	return umount(TOP) || mount("tmpfs", TOP, "tmpfs", 0, NULL);
}

static void the_parent_is_the_unit_if_there_is_one(void **state)
{
	(void)state;
	assert_string_equal(monitors_find_parent(), "/fairlead");
	for (int i = 0; i < 3; i++) {
		alone_write(at(trees[i], UNIT "/cgroup.procs"), "");
		assert_string_equal(monitors_find_parent(), UNIT);
		unlink(at(trees[i], UNIT "/cgroup.procs"));
	}
}

static void the_group_is_made_where_groups_are(void **state)
{
	(void)state;
	monitors_make_group("/a/b");
	assert_int_not_equal(access(TOP "/a", F_OK), 0); /* a folder without a hierarchy */
	alone_write(TOP "/systemd/cgroup.procs", "");
	monitors_make_group("/a/b");
	monitors_make_group("/a/b");
	assert_int_equal(access(TOP "/systemd/a/b/monitors", X_OK), 0);
	assert_int_not_equal(access(TOP "/unified/a", F_OK), 0);
}

/* On cgroup2 a group that hands controllers on can have no process. */
static void only_the_unit_is_emptied(void **state)
{
	(void)state;
	alone_write(TOP "/cgroup.procs", "");
	alone_write(TOP UNIT "/cgroup.procs", "12\n");
	alone_write(TOP UNIT "/monitors/cgroup.procs", "");
	alone_write(TOP "/other/cgroup.procs", "34\n");
	alone_write(TOP "/other/monitors/cgroup.procs", "");
	monitors_make_group(UNIT);
	monitors_make_group("/other");
	assert_string_equal(alone_read(TOP UNIT "/monitors/cgroup.procs"), "12");
	assert_string_equal(alone_read(TOP "/other/monitors/cgroup.procs"), "");
}

static void who_enters_is_written_down_in_each_tree(void **state)
{
	(void)state;
	monitors_enter("/a", 0); /* there is none */
	for (int i = 0; i < 3; i++)
		alone_write(at(trees[i], "/a/monitors/cgroup.procs"), "");
	monitors_enter("/a", 0);
	for (int i = 0; i < 3; i++)
		assert_string_equal(alone_read(at(trees[i], "/a/monitors/cgroup.procs")), "0");
	monitors_enter("/a", 123456);
	for (int i = 0; i < 3; i++)
		assert_string_equal(alone_read(at(trees[i], "/a/monitors/cgroup.procs")), "123456");
}

/* What /proc says of a process there. */
static void who_is_there_is_not_moved(void **state)
{
	const char *const groups[] = {"1:name=systemd:/a/monitors\n0::/a/monitors\n",
				      "0::/a/monitors2\n", "0::/b/a/monitors\n"};
	char path[64];

	(void)state;
	snprintf(path, sizeof(path), "/proc/%d/cgroup", getpid());
	for (int i = 0; i < 3; i++) {
		alone_write(TOP "/a/monitors/cgroup.procs", "");
		alone_write("/tmp/cgroup", groups[i]);
		assert_int_equal(mount("/tmp/cgroup", path, NULL, MS_BIND, NULL), 0);
		monitors_enter("/a", getpid());
		assert_int_equal(umount(path), 0);
		assert_int_equal(strlen(alone_read(TOP "/a/monitors/cgroup.procs")) > 0, i > 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_teardown(the_parent_is_the_unit_if_there_is_one, tear_down),
	    cmocka_unit_test_teardown(the_group_is_made_where_groups_are, tear_down),
	    cmocka_unit_test_teardown(only_the_unit_is_emptied, tear_down),
	    cmocka_unit_test_teardown(who_enters_is_written_down_in_each_tree, tear_down),
	    cmocka_unit_test_teardown(who_is_there_is_not_moved, tear_down),
	};

	alone_enter();
	return cmocka_run_group_tests_name("monitors", tests, NULL, NULL);
}
