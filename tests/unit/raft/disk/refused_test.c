// SPDX-License-Identifier: BSD-2-Clause
/*
 * The story in a real folder (io.c), where the kernel refuses a call (tests/unit/refusal.h): also
 * reads, locks and descriptors, which crash_test.c's disk never refuses.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "control/base/rooted.h"
#include "tests/unit/alone.h"
#include "tests/unit/raft/disk/story.h"
#include "tests/unit/refusal.h"

static const struct disk_options options = {
    .path = "/tmp/raft", .keyring = &story_ring, .segment_size = STORY_SEGMENT_SIZE};
static struct raft_error error;
static int done; /* steps that were acknowledged */

static void remove_folder(void)
{
	assert_int_equal(tree_delete(AT_FDCWD, options.path), 0);
	done = 0;
}

static int play(void)
{
	struct raft_restored restored;
	struct disk *disk;
	int err = disk_open(&options, &disk, &restored, &error);

	if (err)
		return err;
	disk_restored_clear(&restored);
	while (done < story_length() && !(err = story_step(disk, done)))
		done++;
	disk_close(disk);
	return err;
}

/* The step that failed may be there, too. */
static const char *holds_what_was_acknowledged(int err)
{
	struct raft_restored restored;
	const char *problem;
	struct disk *disk;

	if (disk_open(&options, &disk, &restored, &error))
		return error.text;
	problem = story_compare(story_after(done - 1), disk, &restored);
	if (problem && err && done < story_length())
		problem = story_compare(story_after(done), disk, &restored);
	disk_restored_clear(&restored);
	disk_close(disk);
	return problem;
}

static void nothing_acknowledged_is_lost(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){remove_folder, play, holds_what_was_acknowledged});
}

static struct disk *opened;
static struct raft_restored found;

static void play_all(void)
{
	remove_folder();
	assert_int_equal(play(), 0);
	error = (struct raft_error){0};
}

static int open_again(void)
{
	return disk_open(&options, &opened, &found, &error);
}

static const char *has_found_all_or_says_why(int err)
{
	const char *problem;

	if (err && !strstr(error.text, options.path))
		return "the message does not name the folder";
	if (err)
		return strstr(error.text, "damaged") ? error.text
						     : holds_what_was_acknowledged(err);
	problem = story_compare(story_after(done - 1), opened, &found);
	disk_restored_clear(&found);
	disk_close(opened);
	return problem ? problem : holds_what_was_acknowledged(err);
}

static void a_start_in_trouble_takes_nothing_for_damaged(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){play_all, open_again, has_found_all_or_says_why});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(nothing_acknowledged_is_lost),
	    cmocka_unit_test(a_start_in_trouble_takes_nothing_for_damaged),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
