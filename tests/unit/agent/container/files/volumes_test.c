/* SPDX-License-Identifier: BSD-2-Clause */
/* Named volumes, as docker's local driver has them. */
#include "agent/container/files/volumes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"
#include "tests/unit/alone.h"

#define FOLDER "/tmp/volumes"

static int tear_down(void **state)
{
	(void)state;
	return tree_delete(AT_FDCWD, FOLDER);
}

static int open_one(const char *name, const struct volume_wish *wish, struct error *error)
{
	AUTO_FREE char *path = NULL;
	char wanted[512];
	const int rc = volume_open(FOLDER, name, wish, &path, error);

	if (rc)
		return rc;
	snprintf(wanted, sizeof(wanted), FOLDER "/%s/_data", name);
	assert_string_equal(path, wanted);
	assert_int_equal(access(path, W_OK), 0);
	return 0;
}

static void names(void **state)
{
	static const char *const good[] = {"ab", "A1", "0_.-", "a-"}, *const bad[] = {
									  "",         "a",
									  ".a",       "_a",
									  "-a",       "a/b",
									  "a b",      "../a",
									  "a\xc3\xa4"};
	char longest[252];

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		assert_true(volume_name_valid(good[i]));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_false(volume_name_valid(bad[i]));
	/* A file's name with some room for what is put beside it. */
	memset(longest, 'a', 251);
	longest[251] = '\0';
	assert_false(volume_name_valid(longest));
	longest[250] = '\0';
	assert_true(volume_name_valid(longest));
}

static void one_that_is_there_stays_as_it_is(void **state)
{
	AUTO_JSON json_t *first = json_pack("{s:s}", "a", "1"),
			 *second = json_pack("{s:s}", "a", "2");
	AUTO_JSON json_t *none = json_object();
	AUTO_JSON json_t *read = NULL, *options = NULL;
	struct error error;
	struct stat stat_;

	(void)state;
	assert_int_equal(open_one("kept", &(struct volume_wish){first, none}, &error), 0);
	alone_write(FOLDER "/kept/_data/file", "text\n");
	assert_int_equal(open_one("kept", &(struct volume_wish){second, none}, &error), 0);
	assert_int_equal(open_one("kept", NULL, &error), 0);
	assert_string_equal(alone_read(FOLDER "/kept/_data/file"), "text\n");
	read = volume_read_object(FOLDER, "kept", "labels.json");
	assert_true(json_equal(read, first));
	options = volume_read_object(FOLDER, "kept", "options.json");
	assert_true(json_is_null(options));
	/* Of the machine's accounts none but root gets there; the container's users do. */
	assert_int_equal(stat(FOLDER "/kept", &stat_), 0);
	assert_int_equal(stat_.st_mode & 0777, 0700);
	assert_int_equal(stat(FOLDER "/kept/_data", &stat_), 0);
	assert_int_equal(stat_.st_mode & 0777, 0755);
}

static void labels_may_be_long(void **state)
{
	char text[100001];
	struct error error = {0};

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	AUTO_JSON json_t *labels = json_pack("{s:s}", "long", text);
	AUTO_JSON json_t *read = NULL;
	assert_int_equal(open_one("long", &(struct volume_wish){labels, NULL}, &error), 0);
	assert_string_equal(error.message, "");
	read = volume_read_object(FOLDER, "long", "labels.json");
	assert_true(json_equal(read, labels));
}

static void one_that_was_half_made_is_made_again(void **state)
{
	AUTO_JSON json_t *labels = json_pack("{s:s}", "a", "1"), *read = NULL;
	struct error error;

	(void)state;
	alone_write(FOLDER "/half/labels.json", "{");
	assert_int_equal(open_one("half", &(struct volume_wish){labels, NULL}, &error), 0);
	read = volume_read_object(FOLDER, "half", "labels.json");
	assert_true(json_equal(read, labels));
}

static void what_cannot_be(void **state)
{
	static const struct {
		const char *name, *options, *error;
	} cases[] = {
	    {"a", "{}",
	     "create a: volume name is too short, names should be at least two alphanumeric "
	     "characters"},
	    {"a/b", "{}",
	     "create a/b: \"a/b\" includes invalid characters for a local volume name, only "
	     "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are "
	     "allowed. If you intended to pass a host directory, use absolute path"},
	    {"new", "{\"size\":\"1m\"}", "create new: quota size requested but no quota support"},
	    {"new", "{\"typo\":\"1m\"}", "create new: invalid option: \"typo\""},
	    {"new", "{\"o\":\"ro\",\"type\":\"nfs\"}",
	     "create new: missing required option: \"device\""},
	    {"new", "{\"device\":\"/x\"}", "create new: missing required option: \"type\""},
	};
	struct error error;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		AUTO_JSON json_t *options = json_loads(cases[i].options, 0, NULL);

		assert_int_equal(
		    open_one(cases[i].name, &(struct volume_wish){NULL, options}, &error), -EINVAL);
		assert_string_equal(error.message, cases[i].error);
	}
	assert_int_not_equal(access(FOLDER, F_OK), 0);
	alone_write(FOLDER "/file", "");
	assert_int_equal(open_one("file", NULL, &error), -ENOTDIR);
	assert_string_equal(error.message, "volume file: Not a directory");
}

static const json_t *find(const json_t *list, const char *name)
{
	const json_t *volume;
	size_t i;

	json_array_foreach (list, i, volume) {
		if (!strcmp(json_text(volume, "Name"), name))
			return volume;
	}
	return NULL;
}

static void all_are_listed(void **state)
{
	const struct timespec times[2] = {{0, 0}, {1000000000, 0}};
	AUTO_JSON json_t *labels = json_pack("{s:s}", "a", "b");
	AUTO_JSON json_t *options = json_pack("{s:s, s:s}", "type", "tmpfs", "device", "tmpfs");
	AUTO_JSON json_t *nothing = volumes_list(FOLDER);
	AUTO_JSON json_t *list = NULL, *wanted = NULL;
	struct error error;

	(void)state;
	assert_int_equal(json_array_size(nothing), 0);
	assert_int_equal(open_one("plain", NULL, &error), 0);
	assert_int_equal(open_one("rich", &(struct volume_wish){labels, options}, &error), 0);
	alone_write(FOLDER "/file", "");
	assert_int_equal(mkdir(FOLDER "/.hidden", 0755), 0);
	assert_int_equal(utimensat(AT_FDCWD, FOLDER "/rich", times, 0), 0);
	list = volumes_list(FOLDER);
	assert_int_equal(json_array_size(list), 2);
	wanted =
	    json_pack("{s:s, s:s, s:O, s:s, s:s, s:O, s:s}", "CreatedAt", "2001-09-09T01:46:40Z",
		      "Driver", "local", "Labels", labels, "Mountpoint", FOLDER "/rich/_data",
		      "Name", "rich", "Options", options, "Scope", "local");
	assert_true(json_equal(find(list, "rich"), wanted));
	assert_true(json_is_null(json_object_get(find(list, "plain"), "Labels")));
}

static void one_that_is_removed(void **state)
{
	static const char *const absent[] = {"absent", "..", "."};
	struct error error;

	(void)state;
	assert_int_equal(volume_remove(FOLDER, "gone", &error),
			 -ENOENT); /* there is not even a folder */
	assert_int_equal(open_one("gone", NULL, &error), 0);
	alone_write(FOLDER "/gone/_data/sub/file", "");
	for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++) {
		char words[64];

		assert_int_equal(volume_remove(FOLDER, absent[i], &error), -ENOENT);
		snprintf(words, sizeof(words), "get %s: no such volume", absent[i]);
		assert_string_equal(error.message, words);
	}
	assert_int_equal(volume_remove(FOLDER, "gone", &error), 0);
	assert_int_not_equal(access(FOLDER "/gone", F_OK), 0);
	assert_int_equal(access(FOLDER, F_OK), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(names),
	    cmocka_unit_test_teardown(one_that_is_there_stays_as_it_is, tear_down),
	    cmocka_unit_test_teardown(labels_may_be_long, tear_down),
	    cmocka_unit_test_teardown(one_that_was_half_made_is_made_again, tear_down),
	    cmocka_unit_test_teardown(what_cannot_be, tear_down),
	    cmocka_unit_test_teardown(all_are_listed, tear_down),
	    cmocka_unit_test_teardown(one_that_is_removed, tear_down),
	};

	alone_enter();
	return cmocka_run_group_tests_name("volumes", tests, NULL, NULL);
}
