/* SPDX-License-Identifier: BSD-2-Clause */
/* docker volume create -o type=... -o device=... -o o=...: what the kernel is told. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/files/volumes.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"

#define FOLDER "/tmp/volumes"
#define DATA   FOLDER "/name/_data"

static void make(const char *type, const char *device, const char *o)
{
	AUTO_JSON json_t *options =
	    json_pack("{s:s, s:s, s:s*}", "type", type, "device", device, "o", o);
	AUTO_FREE char *path = NULL;
	struct error error = {0};

	if (volume_open(FOLDER, "name", &(struct volume_wish){NULL, options}, &path, &error))
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
}

/* "rw,nosuid - tmpfs DEVICE rw,size=..." of the mount at DATA, once; "": there is none. */
static const char *mounted(void)
{
	static char found[512];
	const char *text = alone_read("/proc/self/mountinfo"), *at = strstr(text, " " DATA " ");

	if (!at)
		return "";
	assert_null(strstr(at + 1, " " DATA " "));
	at += strlen(" " DATA " ");
	snprintf(found, sizeof(found), "%.*s", (int)strcspn(at, "\n"), at);
	return found;
}

static void unmade(void)
{
	struct error error;

	assert_int_equal(volume_remove(FOLDER, "name", &error), 0);
	assert_string_equal(mounted(), "");
}

static void each_word_is_the_kernels_or_the_file_systems(void **state)
{
	static const struct {
		const char *o, *flags, *data;
	} cases[] = {
	    {NULL, "rw,relatime ", ""},
	    {"defaults", "rw,relatime ", ""},
	    {"ro", "ro,relatime ", ""},
	    {"ro,rw", "rw,relatime ", ""},
	    {"nosuid,nodev,noexec", "rw,nosuid,nodev,noexec,relatime ", ""},
	    {"nosuid,nodev,noexec,suid,dev,exec", "rw,relatime ", ""},
	    {"noatime", "rw,noatime ", ""},
	    {"nodiratime", "rw,nodiratime,relatime ", ""},
	    {"strictatime", "rw ", ""},
	    {"sync,dirsync", "rw,relatime ", "rw,sync,dirsync"},
	    {"sync,async", "rw,relatime ", " rw"},
	    {"size=64k,mode=711,ro", "ro,relatime ", "size=64k,mode=711"},
	};
	struct error error = {0};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		make("tmpfs", "any", cases[i].o);
		if (volume_mount(FOLDER, "name", &error))
			fail_msg("%s", error.message);
		assert_string_equal(error.message, "");
		if (strncmp(mounted(), cases[i].flags, strlen(cases[i].flags)) ||
		    !strstr(mounted(), cases[i].data) || !strstr(mounted(), "- tmpfs any "))
			fail_msg("%s: %s", cases[i].o, mounted());
		unmade();
	}
}

static void it_is_mounted_once_and_stays(void **state)
{
	struct error error = {0};

	(void)state;
	make("tmpfs", "any", "");
	assert_int_equal(volume_mount(FOLDER, "name", &error), 0);
	alone_write(DATA "/file", "text\n");
	assert_int_equal(volume_mount(FOLDER, "name", &error), 0);
	assert_string_equal(alone_read(DATA "/file"), "text\n");
	assert_string_not_equal(mounted(), "");
	assert_int_equal(volume_unmount(FOLDER, "name", &error), 0);
	assert_string_equal(mounted(), "");
	assert_int_equal(volume_unmount(FOLDER, "name", &error), 0);
	unmade();
}

static void one_without_options_is_a_folder(void **state)
{
	AUTO_FREE char *path = NULL;
	struct error error;

	(void)state;
	assert_int_equal(volume_open(FOLDER, "name", NULL, &path, &error), 0);
	assert_int_equal(volume_mount(FOLDER, "name", &error), 0);
	assert_string_equal(mounted(), "");
	unmade();
}

/* The kernel takes the flags of a bind only afterwards. */
static void a_folder_of_the_machine(void **state)
{
	struct error error = {0};

	(void)state;
	alone_write("/tmp/shared/file", "text\n");
	alone_write("/tmp/shared/sub/file", "covered\n");
	assert_int_equal(mount("tmpfs", "/tmp/shared/sub", "tmpfs", 0, NULL), 0);
	alone_write("/tmp/shared/sub/file", "below\n");
	for (int all = 0; all < 2; all++) {
		make("none", "/tmp/shared", all ? "rbind" : "bind,ro,nosuid");
		assert_int_equal(volume_mount(FOLDER, "name", &error), 0);
		assert_string_equal(alone_read(DATA "/file"), "text\n");
		assert_string_equal(alone_read(DATA "/sub/file"), all ? "below\n" : "covered\n");
		assert_memory_equal(mounted(), all ? "rw," : "ro,nosuid,", all ? 3 : 10);
		unmade();
		assert_string_equal(alone_read("/tmp/shared/file"), "text\n");
	}
}

static void unmount_it(void)
{
	struct error error;

	assert_int_equal(volume_unmount(FOLDER, "name", &error), 0);
}

static int mount_it(void)
{
	struct error error;

	return volume_mount(FOLDER, "name", &error);
}

static const char *is_read_only_or_refused(int err)
{
	if (err)
		return *mounted() ? "it stays mounted" : NULL;
	return strncmp(mounted(), "ro,", 3) != 0 ? "it is not mounted, or can be written to" : NULL;
}

static void a_bind_is_never_half_made(void **state)
{
	(void)state;
	alone_write("/tmp/shared/file", "text\n");
	make("none", "/tmp/shared", "bind,ro");
	refuse_each_call(&(struct trial){unmount_it, mount_it, is_read_only_or_refused});
	unmade();
}

static void who_serves_it_is_told_by_address(void **state)
{
	struct error error;

	(void)state;
	alone_write("/tmp/hosts", "10.9.8.7 nas\n");
	assert_int_equal(mount("/tmp/hosts", "/etc/hosts", NULL, MS_BIND, NULL), 0);
	/* No file system of ours knows such options, so that it says what it was told. */
	make("tmpfs", ":/data", "soft,addr=nas,nosuid,addr=10.1.2.3");
	assert_int_equal(volume_mount(FOLDER, "name", &error), -EINVAL);
	assert_string_equal(
	    error.message,
	    "error while mounting volume '" DATA
	    "': failed to mount local volume: mount :/data:" DATA
	    ", flags: 0x2, data: soft,addr=10.9.8.7,addr=10.1.2.3: Invalid argument");
	assert_string_equal(mounted(), "");
	unmade();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_word_is_the_kernels_or_the_file_systems),
	    cmocka_unit_test(it_is_mounted_once_and_stays),
	    cmocka_unit_test(one_without_options_is_a_folder),
	    cmocka_unit_test(a_folder_of_the_machine),
	    cmocka_unit_test(who_serves_it_is_told_by_address),
	    cmocka_unit_test(a_bind_is_never_half_made),
	};

	alone_enter();
	return cmocka_run_group_tests_name("volume_mount", tests, NULL, NULL);
}
