/* SPDX-License-Identifier: BSD-2-Clause */
/* What the next agent finds of what this one was told. */
#include "agent/worker/message_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/proto/objects.pb-c.h"
#include "tests/unit/control/base/power.h"

static char folder[64];
static struct message_files files;

static void open_files(void)
{
	assert_int_equal(message_files_open(&files, &fl__config__descriptor, folder, "configs"), 0);
}

static void open_again(void)
{
	message_files_close(&files);
	open_files();
}

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/messages-test-XXXXXX");
	power_reset();
	if (!mkdtemp(folder))
		return -1;
	open_files();
	return 0;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	message_files_close(&files);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

static int put(const char *id, uint64_t version)
{
	Fl__Config config = FL__CONFIG__INIT;

	config.id = (char *)(uintptr_t)id;
	config.has_version = true;
	config.version = version;
	return message_files_put(&files, &config.base);
}

/* 0: there is none. */
static uint64_t version_of(const char *id)
{
	const Fl__Config *config = message_files_find(&files, id);

	return config ? config->version : 0;
}

static void they_are_there_again(void **state)
{
	(void)state;
	for (uint64_t i = 1; i <= 40; i++) {
		char id[8];

		snprintf(id, sizeof(id), "c%u", (unsigned int)i);
		assert_int_equal(put(id, i), 0);
	}
	assert_int_equal(put("c7", 700), 0);
	message_files_remove(&files, "c8");
	message_files_remove(&files, "nobody");
	for (int again = 0; again < 2; again++) {
		assert_int_equal(files.count, 39);
		assert_int_equal(version_of("c1"), 1);
		assert_int_equal(version_of("c7"), 700);
		assert_int_equal(version_of("c8"), 0);
		assert_int_equal(version_of("c40"), 40);
		open_again();
	}
	assert_null(message_files_find(&files, NULL));
}

/* The largest that the cluster sends: 1,000 KiB, and what stands around them. */
static void large_ones_are_there_again(void **state)
{
	Fl__Config config = FL__CONFIG__INIT;
	Fl__ConfigSpec spec = FL__CONFIG_SPEC__INIT;
	const Fl__Config *found;

	(void)state;
	spec.has_data = true;
	spec.data.len = 1000 << 10;
	spec.data.data = calloc(1, spec.data.len);
	assert_non_null(spec.data.data);
	config.id = (char *)(uintptr_t) "large";
	config.spec = &spec;
	assert_int_equal(message_files_put(&files, &config.base), 0);
	open_again();
	found = message_files_find(&files, "large");
	assert_non_null(found);
	assert_int_equal(found->spec->data.len, spec.data.len);
	free(spec.data.data);
}

static void only_those_in_the_list_stay(void **state)
{
	ProtobufCMessage *list[1];

	(void)state;
	assert_int_equal(put("a", 1) | put("b", 2) | put("c", 3), 0);
	list[0] = message_copy(message_files_find(&files, "b"));
	message_files_retain(&files, list, 1);
	protobuf_c_message_free_unpacked(list[0], NULL);
	open_again();
	assert_int_equal(files.count, 1);
	assert_int_equal(version_of("b"), 2);
}

static void an_id_is_no_path(void **state)
{
	(void)state;
	assert_int_equal(put("../a", 1), -EINVAL);
	assert_int_equal(put("", 1), -EINVAL);
	assert_int_equal(put(".a", 1), -EINVAL);
	assert_int_equal(files.count, 0);
}

static void the_old_one_stays_where_the_new_one_fails(void **state)
{
	(void)state;
	assert_int_equal(put("a", 1), 0);
	power_ends_at_rename(1);
	assert_int_equal(put("a", 2), -EIO);
	assert_int_equal(version_of("a"), 1);
	power_reset();
	open_again();
	assert_int_equal(version_of("a"), 1);
}

/* Empty after a power cut, or another's: removed, and the leader says it again. */
static void damage_is_removed(void **state)
{
	char from[128], to[128];

	(void)state;
	assert_int_equal(put("a", 1) | put("b", 2), 0);
	snprintf(from, sizeof(from), "%s/configs/a", folder);
	snprintf(to, sizeof(to), "%s/configs/c", folder);
	assert_int_equal(link(from, to), 0);
	snprintf(to, sizeof(to), "%s/configs/b", folder);
	assert_int_equal(truncate(to, 0), 0);
	open_again();
	assert_int_equal(files.count, 1);
	assert_int_equal(version_of("a"), 1);
	assert_int_equal(access(to, F_OK), -1);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(they_are_there_again), CASE(only_those_in_the_list_stay),
	    CASE(an_id_is_no_path),     CASE(the_old_one_stays_where_the_new_one_fails),
	    CASE(damage_is_removed),    CASE(large_ones_are_there_again),
	};

	return cmocka_run_group_tests_name("message_files", tests, NULL, NULL);
}
