/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/state_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "control/base/durable.h"
#include "control/base/rooted.h"

/* What a test uses: a folder that everybody may pass, and the path of one in it. */
struct place {
	char top[32], state[48];
};

static int make_place(void **state)
{
	struct place *place = calloc(1, sizeof(*place));

	strcpy(place->top, "/tmp/fl-state-XXXXXX");
	assert_non_null(mkdtemp(place->top));
	snprintf(place->state, sizeof(place->state), "%s/state", place->top);
	*state = place;
	return 0;
}

static int remove_place(void **state)
{
	struct place *place = *state;

	tree_delete(AT_FDCWD, place->top);
	free(place);
	return 0;
}

static mode_t mode_of(const char *path)
{
	struct stat status;

	assert_int_equal(stat(path, &status), 0);
	return status.st_mode & 07777;
}

static void test_closed_whatever_the_umask(void **state)
{
	static const mode_t masks[] = {0, 022, 077};
	const struct place *place = *state;

	for (size_t i = 0; i < sizeof(masks) / sizeof(masks[0]); i++) {
		const mode_t before = umask(masks[i]);
		char path[64];
		struct error error;
		bool shared = true;

		snprintf(path, sizeof(path), "%s/%zu/inner", place->top, i);
		assert_int_equal(state_folder_open(path, &shared, &error), 0);
		umask(before);
		assert_int_equal(mode_of(path), 0700);
		assert_false(shared);
	}
}

static void test_one_that_was_open(void **state)
{
	const struct place *place = *state;
	struct error error;
	char path[64];
	bool shared;

	snprintf(path, sizeof(path), "%s/tasks", place->state);
	assert_int_equal(durable_make_folder(path, 0711), 0);
	assert_int_equal(chmod(place->state, 0711), 0);
	assert_int_equal(state_folder_open(place->state, &shared, &error), 0);
	assert_int_equal(mode_of(place->state), 0700);
	assert_false(shared);
	assert_int_equal(durable_make_private(path), 0);
	assert_int_equal(mode_of(path), 0700);
}

/* Closing /data would shut others out of what is theirs. */
static void test_one_with_others_files(void **state)
{
	const struct place *place = *state;
	struct error error;
	char path[64];
	bool shared;

	snprintf(path, sizeof(path), "%s/postgres", place->state);
	assert_int_equal(durable_make_folder(path, 0755), 0);
	assert_int_equal(chmod(place->state, 0755), 0);
	assert_int_equal(state_folder_open(place->state, &shared, &error), 0);
	assert_int_equal(mode_of(place->state), 0755);
	assert_int_equal(mode_of(path), 0755);
	assert_true(shared);
}

static void test_one_daemon_at_a_time(void **state)
{
	const struct place *place = *state;
	struct error error;
	bool shared;

	assert_int_equal(state_folder_open(place->state, &shared, &error), 0);
	assert_int_equal(state_folder_open(place->state, &shared, &error), -EBUSY);
	assert_non_null(strstr(error.message, "another fairleadd uses"));
	assert_non_null(strstr(error.message, "--state-dir"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_place, remove_place)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(test_closed_whatever_the_umask),
	    TEST(test_one_that_was_open),
	    TEST(test_one_with_others_files),
	    TEST(test_one_daemon_at_a_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
