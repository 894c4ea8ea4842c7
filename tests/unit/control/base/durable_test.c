/* SPDX-License-Identifier: BSD-2-Clause */
/* Files that are there whole or not at all, whenever the power goes. */
#include "control/base/durable.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/base/kept_file.h"
#include "tests/unit/control/base/power.h"

static char folder[64], path[96];

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/durable-test-XXXXXX");
	power_reset();
	if (!mkdtemp(folder))
		return -1;
	snprintf(path, sizeof(path), "%s/file", folder);
	return 0;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

static void holds(const char *wanted)
{
	char *bytes;
	size_t length;

	assert_int_equal(durable_read(path, 100, &bytes, &length), 0);
	assert_int_equal(length, strlen(wanted));
	assert_string_equal(bytes, wanted);
	free(bytes);
}

static int write_text(const char *text)
{
	return durable_write(folder, "file", text, strlen(text), 0600);
}

static void what_was_written_outlives_the_power(void **state)
{
	struct stat status;

	(void)state;
	assert_int_equal(write_text("old"), 0);
	power_cut(folder);
	holds("old");
	assert_int_equal(write_text("newer"), 0);
	power_cut(folder);
	holds("newer");
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0600);
}

static void a_kept_file_returns_after_a_boot(void **state)
{
	char kept[96];

	(void)state;
	snprintf(kept, sizeof(kept), "%s/state", folder);
	assert_int_equal(write_text("saved"), 0);
	assert_int_equal(kept_file_save(folder, kept, "file"), 0);
	assert_int_equal(write_text("newer"), 0);
	assert_int_equal(kept_file_restore(folder, kept, "file"), 0);
	holds("newer");
	power_cut(folder);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(kept_file_save(folder, kept, "file"), 0);
	assert_int_equal(kept_file_restore(folder, kept, "file"), 0);
	holds("saved");
}

static void a_file_that_others_wrote_is_synced(void **state)
{
	(void)state;
	assert_int_equal(durable_replace(folder, "file", "edited", 6, 0600), 0);
	durable_sync_path(path);
	power_cut(folder);
	holds("edited");
}

static void what_fails_leaves_the_old_one(void **state)
{
	char beside[128];

	(void)state;
	assert_int_equal(write_text("old"), 0);
	power_ends_at_rename(1);
	assert_int_equal(write_text("new"), -EIO);
	power_cut(folder);
	holds("old");
	snprintf(beside, sizeof(beside), "%s.new", path);
	assert_int_equal(access(beside, F_OK), -1);
}

/* No power cut is outlived, but whoever reads sees one or the other. */
static void a_replaced_one_is_whole(void **state)
{
	(void)state;
	assert_int_equal(durable_replace(folder, "file", "old", 3, 0600), 0);
	power_ends_at_rename(1);
	assert_int_equal(durable_replace(folder, "file", "new", 3, 0600), -EIO);
	holds("old");
}

static void a_name_that_is_too_long(void **state)
{
	char name[256];

	(void)state;
	memset(name, 'a', sizeof(name));
	name[252] = '\0';
	assert_int_equal(durable_write(folder, name, "", 0, 0600), -ENAMETOOLONG);
	name[251] = '\0'; /* and ".new" */
	assert_int_equal(durable_write(folder, name, "", 0, 0600), 0);
}

static void only_files_are_read_and_no_longer_ones(void **state)
{
	char *bytes = NULL, link[128];
	size_t length;

	(void)state;
	assert_int_equal(write_text("12345"), 0);
	assert_int_equal(durable_read(path, 4, &bytes, &length), -EFBIG);
	assert_int_equal(durable_read(path, 5, &bytes, &length), 0);
	free(bytes);
	assert_int_equal(durable_read(folder, 100, &bytes, &length), -EINVAL);
	snprintf(link, sizeof(link), "%s/link", folder);
	assert_int_equal(symlink(path, link), 0);
	assert_int_equal(durable_read(link, 100, &bytes, &length), -ELOOP);
	snprintf(link, sizeof(link), "%s/pipe", folder);
	assert_int_equal(mkfifo(link, 0600), 0);
	assert_int_equal(durable_read(link, 100, &bytes, &length), -EINVAL); /* without waiting */
}

static void folders(void **state)
{
	char deep[128];
	struct stat status;

	(void)state;
	snprintf(deep, sizeof(deep), "%s/a/b/c", folder);
	assert_int_equal(durable_make_folder(deep, 0700), 0);
	assert_int_equal(durable_make_folder(deep, 0700), 0);
	assert_int_equal(stat(deep, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0700);
	*strrchr(deep, '/') = '\0';
	assert_int_equal(stat(deep, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0755);
	/* Open to others until now. */
	assert_int_equal(durable_make_private(deep), 0);
	assert_int_equal(stat(deep, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0700);
	assert_int_equal(write_text(""), 0);
	snprintf(deep, sizeof(deep), "%s/under", path);
	assert_int_equal(durable_make_folder(deep, 0700), -ENOTDIR);
	assert_int_equal(durable_sync_folder(path), -ENOTDIR);
}

static void a_folder_for_files_that_last(void **state)
{
	int fd = durable_open_folder(folder, "own", 0700);
	struct stat status;

	(void)state;
	assert_true(fd >= 0);
	assert_int_equal(fstat(fd, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0700);
	assert_int_equal(durable_write_at(fd, "file", "new", 3, 0600), 0);
	close(fd);
	power_cut(folder);
	snprintf(path, sizeof(path), "%s/own/file", folder);
	holds("new");
	fd = durable_open_folder(folder, "own", 0700); /* it is there */
	assert_true(fd >= 0);
	close(fd);
	assert_int_equal(durable_open_folder(folder, "none/own", 0700), -ENOENT);
	assert_int_equal(durable_open_folder("/nowhere", "own", 0700), -ENOENT);
	snprintf(path, sizeof(path), "%s/file", folder);
	assert_int_equal(write_text(""), 0);
	assert_int_equal(durable_open_folder(folder, "file", 0700), -ENOTDIR);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(what_was_written_outlives_the_power),
	    CASE(what_fails_leaves_the_old_one),
	    CASE(a_replaced_one_is_whole),
	    CASE(a_name_that_is_too_long),
	    CASE(only_files_are_read_and_no_longer_ones),
	    CASE(a_kept_file_returns_after_a_boot),
	    CASE(a_file_that_others_wrote_is_synced),
	    CASE(folders),
	    CASE(a_folder_for_files_that_last),
	};

	return cmocka_run_group_tests_name("durable", tests, NULL, NULL);
}
