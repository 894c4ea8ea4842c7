// SPDX-License-Identifier: BSD-2-Clause
/*
 * What an earlier release stored opens whole, and takes more. The argument is an archive of the
 * folder which that release wrote for the story's first steps: segments of two keys, and a snapshot.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "tests/unit/alone.h"
#include "tests/unit/raft/disk/story.h"
#include "tests/unit/shell.h"

enum { STEPS_STORED = 11 };

static const struct disk_options options = {.path = "/tmp/raft", .keyring = &story_ring};

static struct disk *open_with(int steps)
{
	struct raft_restored restored;
	struct raft_error error;
	const char *problem;
	struct disk *disk;

	if (disk_open(&options, &disk, &restored, &error))
		fail_msg("%s", error.text);
	problem = story_compare(story_after(steps - 1), disk, &restored);
	if (problem)
		fail_msg("%s", problem);
	disk_restored_clear(&restored);
	return disk;
}

static void the_story_goes_on(void **state)
{
	struct raft_members members;
	struct disk *disk;

	(void)state;
	shell("tar -C /tmp -xzf -");
	assert_int_equal(disk_read_members(&options, &members, NULL), 0);
	assert_string_equal(members.member[1].address, "host2:4242");
	disk = open_with(STEPS_STORED);
	assert_int_equal(disk_read_members(&options, &members, NULL), -EWOULDBLOCK);
	for (int step = STEPS_STORED; step < story_length(); step++)
		assert_int_equal(story_step(disk, step), 0);
	disk_close(disk);
	disk_close(open_with(story_length()));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_story_goes_on)};

	if (argc != 2 || !freopen(argv[1], "r", stdin)) /* it may lie in /tmp */
		return 2;
	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
