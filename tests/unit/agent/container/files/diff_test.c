/* SPDX-License-Identifier: BSD-2-Clause */
/* docker diff. */
#include "agent/container/files/diff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "control/base/json_auto.h"
#include "control/base/rooted.h"
#include "tests/unit/alone.h"

#define LAYERS "/tmp/diff/layers"
#define UPPER  "/tmp/diff/upper"

static int tear_down(void **state)
{
	(void)state;
	return tree_delete(AT_FDCWD, "/tmp/diff");
}

/* As docker prints it: "C /etc, A /etc/new, ". */
static const char *changes(const char *lower)
{
	static char text[1024];
	AUTO_JSON json_t *list = NULL;
	const json_t *change;
	size_t i;

	text[0] = '\0';
	assert_int_equal(container_diff(UPPER, LAYERS, lower, &list), 0);
	json_array_foreach (list, i, change)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%c %s, ",
			 "CAD"[json_number_or(change, "Kind", 0)], json_text(change, "Path"));
	return text;
}

static void whiteout(const char *path)
{
	assert_int_equal(mknod(path, S_IFCHR, makedev(0, 0)), 0);
}

static void what_has_changed(void **state)
{
	(void)state;
	alone_write(LAYERS "/low/etc/old", "");
	alone_write(LAYERS "/low/etc/gone", "");
	alone_write(LAYERS "/low/etc/back", "");
	alone_write(LAYERS "/low/var/log/kept", "");
	alone_write(LAYERS "/high/srv/file", "");
	assert_int_equal(mkdir(LAYERS "/high/etc", 0755), 0);
	whiteout(LAYERS "/high/etc/back");
	alone_write(UPPER "/etc/old", "");
	alone_write(UPPER "/etc/back", "");
	alone_write(UPPER "/etc/new", "");
	whiteout(UPPER "/etc/gone");
	alone_write(UPPER "/srv/file", "");
	alone_write(UPPER "/opt/a/b", "");
	alone_write(UPPER "/var/log/new", "");
	assert_string_equal(changes("high:low"),
			    "C /etc, A /etc/back, D /etc/gone, A /etc/new, C /etc/old, A /opt, A "
			    "/opt/a, A /opt/a/b, "
			    "C /srv, C /srv/file, C /var/log, A /var/log/new, ");
}

/* One that is only there for what is in it is no change; another mode or owner is one. */
static void folders(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		char path[64];

		snprintf(path, sizeof(path), LAYERS "/one/%d/x", i);
		alone_write(path, "");
		snprintf(path, sizeof(path), UPPER "/%d/x", i);
		alone_write(path, "");
		unlink(path);
	}
	assert_int_equal(chmod(UPPER "/1", 0700), 0);
	assert_int_equal(chown(UPPER "/2", 5, 0), 0);
	assert_int_equal(chown(UPPER "/3", 0, 5), 0);
	assert_string_equal(changes("one"), "C /1, C /2, C /3, ");
}

static void what_each_container_gets_is_no_change(void **state)
{
	static const char *const given[] = {"dev/null",        "etc/hosts", "etc/hostname",
					    "etc/resolv.conf", "etc/mtab",  ".dockerenv",
					    "proc/x",          "sys/x"};
	char path[64];

	(void)state;
	assert_int_equal(mkdir("/tmp/diff", 0755), 0);
	assert_int_equal(mkdir(LAYERS, 0755), 0);
	for (size_t i = 0; i < sizeof(given) / sizeof(given[0]); i++) {
		snprintf(path, sizeof(path), UPPER "/%s", given[i]);
		alone_write(path, "");
	}
	assert_string_equal(changes(""), "A /etc, ");
	alone_write(UPPER "/etc/hosts.allow", "");
	alone_write(UPPER "/device", "");
	assert_string_equal(changes(""), "A /device, A /etc, A /etc/hosts.allow, ");
}

static void an_image_that_is_gone(void **state)
{
	json_t *list;

	(void)state;
	assert_int_equal(container_diff(UPPER, LAYERS, "one", &list), -ENOENT);
	alone_write(LAYERS "/one/x", "");
	assert_int_equal(container_diff(UPPER, LAYERS, "one:two", &list), -ENOENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_teardown(what_has_changed, tear_down),
	    cmocka_unit_test_teardown(folders, tear_down),
	    cmocka_unit_test_teardown(what_each_container_gets_is_no_change, tear_down),
	    cmocka_unit_test_teardown(an_image_that_is_gone, tear_down),
	};

	alone_enter();
	return cmocka_run_group_tests_name("diff", tests, NULL, NULL);
}
