/* SPDX-License-Identifier: BSD-2-Clause */
/* The mesh on disk: what was told whole, in its order, wherever its writer was killed. */
#include "agent/mesh/journal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/control/base/power.h"

enum { READ_MAX = 16 };

static char folder[64], path[96];
static struct mesh_journal journal;
static uint64_t versions[READ_MAX]; /* that were read */
static size_t count;

static void each(void *context, const Fl__MeshUpdate *update)
{
	(void)context;
	assert_true(count < READ_MAX);
	versions[count++] = update->version;
}

static void open_again(void)
{
	mesh_journal_close(&journal);
	count = 0;
	assert_int_equal(mesh_journal_open(&journal, folder, folder, each, NULL), 0);
}

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/journal-test-XXXXXX");
	power_reset();
	if (!mkdtemp(folder))
		return -1;
	snprintf(path, sizeof(path), "%s/mesh", folder);
	journal = (struct mesh_journal){.fd = -1};
	open_again();
	return 0;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	mesh_journal_close(&journal);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

static int save(void)
{
	mesh_journal_begin_sync(&journal);
	mesh_journal_sync(&journal);
	return mesh_journal_end_sync(&journal);
}

static int add(uint64_t version)
{
	Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;

	update.has_version = true;
	update.version = version;
	return mesh_journal_add(&journal, &update);
}

static int replace(uint64_t version, size_t size)
{
	Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;
	int rc;

	update.has_version = update.has_key = true;
	update.version = version;
	update.key = (ProtobufCBinaryData){size, calloc(1, size + 1)};
	rc = mesh_journal_replace(&journal, &update);
	free(update.key.data);
	return rc;
}

static void holds(size_t wanted, uint64_t first, uint64_t last)
{
	open_again();
	assert_int_equal(count, wanted);
	assert_int_equal(versions[0], first);
	assert_int_equal(versions[wanted - 1], last);
}

static void in_the_order_in_which_it_came(void **state)
{
	(void)state;
	assert_int_equal(count, 0);
	for (uint64_t version = 1; version <= 5; version++)
		assert_int_equal(add(version), 0);
	holds(5, 1, 5);
	assert_int_equal(add(6), 0);
	holds(6, 1, 6);
	assert_int_equal(replace(7, 0), 0);
	assert_int_equal(add(8), 0);
	holds(2, 7, 8);
	mesh_journal_remove(&journal);
	open_again();
	assert_int_equal(count, 0);
}

/* Cut anywhere in the last message: it is gone, the others are not, and new ones follow them. */
static void a_damaged_end_is_cut_off(void **state)
{
	struct stat two, three;

	(void)state;
	assert_int_equal(add(1) | add(2), 0);
	assert_int_equal(save(), 0);
	assert_int_equal(stat(path, &two), 0);
	assert_int_equal(add(3), 0);
	assert_int_equal(stat(path, &three), 0);
	for (off_t size = two.st_size; size < three.st_size; size++) {
		assert_int_equal(truncate(path, size), 0);
		holds(2, 1, 2);
		assert_int_equal(add(3), 0);
		holds(3, 1, 3);
	}
}

static void a_wrong_byte_is_noticed(void **state)
{
	struct stat status;
	FILE *file;

	(void)state;
	assert_int_equal(add(1) | add(2), 0);
	assert_int_equal(save(), 0);
	assert_int_equal(stat(path, &status), 0);
	file = fopen(path, "r+");
	fseek(file, status.st_size - 1, SEEK_SET);
	fputc(99, file);
	fclose(file);
	holds(1, 1, 1);
}

static void what_is_saved_outlives_a_power_cut(void **state)
{
	(void)state;
	for (uint64_t version = 1; version <= 2; version++) {
		assert_int_equal(add(version), 0);
		assert_int_equal(save(), 0);
	}
	assert_int_equal(replace(3, 0), 0);
	power_cut(folder);
	holds(2, 1, 2);
	assert_int_equal(replace(4, 0), 0);
	assert_int_equal(save(), 0);
	power_cut(folder);
	holds(1, 4, 4);
}

static void who_dies_while_it_replaces_it(void **state)
{
	(void)state;
	assert_int_equal(add(1), 0);
	power_ends_at_rename(1);
	assert_int_equal(replace(2, 0), -EIO);
	power_reset();
	holds(1, 1, 1);
	assert_int_equal(add(3), 0);
	holds(2, 1, 3);
}

/* The old mesh stays, and no change follows a gap. */
static void a_full_disk(void **state)
{
	struct rlimit before, none;
	int rc;

	(void)state;
	assert_int_equal(add(1), 0);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	none = (struct rlimit){0, before.rlim_max};
	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &none), 0);
	rc = add(2);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(rc, -EFBIG);
	assert_int_equal(add(3), -EFBIG);
	holds(1, 1, 1);
}

static void the_run_folder_has_what_the_disk_refuses(void **state)
{
	char obstacle[128];

	(void)state;
	assert_int_equal(add(1), 0);
	assert_int_equal(save(), 0);
	snprintf(obstacle, sizeof(obstacle), "%s.new", path);
	assert_int_equal(mkdir(obstacle, 0700), 0);
	assert_int_equal(replace(2, 0), -EISDIR);
	assert_int_equal(add(3), 0);
	assert_int_equal(save(), -EISDIR);
	holds(2, 2, 3);
	assert_int_equal(rmdir(obstacle), 0);
	assert_int_equal(replace(4, 0), 0);
	assert_int_equal(save(), 0);
	holds(1, 4, 4);
}

static void it_is_long_when_most_of_it_is_old(void **state)
{
	Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;
	enum { PART = 300 << 10 };

	(void)state;
	assert_int_equal(replace(1, PART), 0);
	assert_false(mesh_journal_is_long(&journal));
	update.has_key = true;
	update.key = (ProtobufCBinaryData){PART, calloc(1, PART)};
	for (int i = 0; i < 4; i++) {
		assert_int_equal(mesh_journal_add(&journal, &update), 0);
		assert_false(mesh_journal_is_long(&journal));
	}
	assert_int_equal(mesh_journal_add(&journal, &update), 0);
	assert_true(mesh_journal_is_long(&journal));
	free(update.key.data);
	open_again();
	assert_int_equal(count, 6);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(in_the_order_in_which_it_came),
	    CASE(a_damaged_end_is_cut_off),
	    CASE(a_wrong_byte_is_noticed),
	    CASE(who_dies_while_it_replaces_it),
	    CASE(it_is_long_when_most_of_it_is_old),
	    CASE(a_full_disk),
	    CASE(what_is_saved_outlives_a_power_cut),
	    CASE(the_run_folder_has_what_the_disk_refuses),
	};

	return cmocka_run_group_tests_name("journal", tests, NULL, NULL);
}
