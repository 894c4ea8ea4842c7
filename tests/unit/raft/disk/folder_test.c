// SPDX-License-Identifier: BSD-2-Clause
/* Which failures of a disk may pass, and which end the trust in it. */
#include "raft/disk/folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "tests/unit/raft/disk/story.h"

static struct fake_disk fake;
static struct disk_folder folder;
static int file;

static int begin(void **state)
{
	(void)state;
	fake_init(&fake, 1);
	assert_int_equal(folder_open(&folder, "raft", &fake.io, &story_ring, NULL), 0);
	file = folder_open_file(&folder, "a", DISK_IO_CREATE);
	return file < 0;
}

static int end(void **state)
{
	(void)state;
	folder_close_file(&folder, &file);
	folder_close(&folder);
	fake_clear(&fake);
	return 0;
}

static void next_call_fails(int err)
{
	fake.fail_at = fake.calls + 1;
	fake.fail_mask = ~0U;
	fake.fail_error = err;
}

/* After a failed sync the kernel may have dropped the pages, and say yes the next time. */
static void after_a_failed_sync_nothing_is_tried(void **state)
{
	struct raft_error error;
	int reader;

	(void)state;
	next_call_fails(-ENOSPC);
	assert_int_equal(folder_sync(&folder, file, "a"), -EIO);
	assert_int_equal(folder_sync(&folder, file, "a"), -EIO);
	assert_int_equal(folder_write(&folder, file, "a", "x", 1, 0), -EIO);
	assert_int_equal(folder_allocate(&folder, file, "a", 1), -EIO);
	assert_int_equal(folder_open_file(&folder, "b", DISK_IO_CREATE), -EIO);
	assert_int_equal(folder_rename(&folder, "a", "b"), -EIO);
	folder_unlink(&folder, "a");
	assert_int_equal(folder_settle(&folder), -EIO);
	assert_int_equal(fake.calls, fake.fail_at);
	assert_int_equal(folder_check(&folder, &error), -EIO);
	assert_non_null(strstr(error.text, "sync (no room) of a"));
	reader = folder_open_file(&folder, "a", DISK_IO_READ);
	assert_true(reader >= 0);
	folder_close_file(&folder, &reader);
}

static void shortages_may_pass(void **state)
{
	static const int shortages[] = {-EMFILE, -ENFILE, -ENOMEM, -ENOSPC};

	(void)state;
	for (size_t i = 0; i < sizeof(shortages) / sizeof(shortages[0]); i++) {
		next_call_fails(shortages[i]);
		assert_int_equal(folder_open_file(&folder, "b", DISK_IO_CREATE), shortages[i]);
	}
	next_call_fails(-EDQUOT);
	assert_int_equal(folder_write(&folder, file, "a", "x", 1, 0), -ENOSPC);
	next_call_fails(-EINTR);
	assert_int_equal(folder_write(&folder, file, "a", "x", 1, 0), 0);
	next_call_fails(-ENOSYS);
	assert_int_equal(folder_allocate(&folder, file, "a", 2), 0);
	assert_int_equal(folder_check(&folder, NULL), 0);
}

static void a_path_that_is_too_long_is_refused(void **state)
{
	char path[DISK_PATH_MAX + 1] = "";
	struct disk_folder other;

	(void)state;
	memset(path, 'a', DISK_PATH_MAX);
	assert_int_equal(folder_open(&other, path, &fake.io, &story_ring, NULL), -ENAMETOOLONG);
}

static int refuse_folder(void *context, const char *path)
{
	(void)context, (void)path;
	return -EACCES;
}

static void a_folder_that_does_not_open_says_why(void **state)
{
	struct disk_io io = fake.io;
	struct disk_folder other;
	struct raft_error error;

	(void)state;
	io.open_folder = refuse_folder;
	assert_int_equal(folder_open(&other, "raft", &io, &story_ring, &error), -EACCES);
	assert_string_equal(error.text, "raft: Permission denied");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(after_a_failed_sync_nothing_is_tried),
	    TEST(shortages_may_pass),
	    TEST(a_path_that_is_too_long_is_refused),
	    TEST(a_folder_that_does_not_open_says_why),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
