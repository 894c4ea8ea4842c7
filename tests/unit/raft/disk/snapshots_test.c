/* SPDX-License-Identifier: BSD-2-Clause */
/* A snapshot that comes in chunks, and the room that a folder takes: snapshots.c, snapshot_file.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "tests/unit/raft/disk/fake_disk.h"
#include "tests/unit/raft/disk/story.h"

enum { KIB = 1 << 10, MIB = 1 << 20 };

static struct fake_disk fake;
static struct disk *disk;
static struct raft_snapshot snapshot = {
    .index = 50,
    .term = 1,
    .members = {.count = 1, .member = {{.id = 1, .role = RAFT_VOTER, .address = "a:1"}}}};

static int write_batch(const struct disk_batch *batch)
{
	return disk_write(disk, batch, 1, &(size_t){0}, NULL);
}

static int open_disk(void **state)
{
	const struct disk_options options = {
	    .path = "raft", .keyring = &story_ring, .io = &fake.io};
	struct raft_restored restored;

	(void)state;
	fake_init(&fake, 1);
	if (disk_open(&options, &disk, &restored, NULL))
		return -1;
	disk_restored_clear(&restored);
	return write_batch(
	    &(struct disk_batch){.hard_state = &(struct raft_hard_state){.term = 1}});
}

static int close_disk(void **state)
{
	(void)state;
	disk_close(disk);
	fake_clear(&fake);
	return 0;
}

static uint8_t byte_at(uint64_t offset)
{
	return (uint8_t)(offset % 251);
}

static int comes(uint32_t offset, uint32_t size, bool last)
{
	const struct raft_chunk_in chunk = {snapshot, offset, raft_bytes_new(NULL, size), last};
	int err;

	for (size_t i = 0; i < size; i++)
		chunk.data->data[i] = byte_at(offset + i);
	err = write_batch(&(struct disk_batch){.chunks = &chunk, .chunk_count = 1});
	raft_bytes_release(chunk.data);
	return err;
}

static void check_whole(void)
{
	static uint8_t bytes[9 * MIB];
	struct snapshot_reader *reader;
	size_t got, same = 0;

	assert_int_equal(write_batch(&(struct disk_batch){.install = &snapshot}), 0);
	assert_int_equal(disk_reader_open(disk, 0, &reader, NULL), 0);
	assert_int_equal(disk_reader_read(reader, 0, bytes, sizeof(bytes), &got, NULL), 0);
	disk_reader_close(disk, reader);
	while (same < got && bytes[same] == byte_at(same))
		same++;
	assert_int_equal(same, snapshot.size);
}

static void chunks_leave_no_gap_and_end_where_it_does(void **state)
{
	(void)state;
	snapshot.size = 300;
	assert_int_equal(comes(0, 100, false), 0);
	assert_int_equal(comes(101, 100, false), -EINVAL);
	assert_int_equal(comes(50, 100, false), 0);
	assert_int_equal(comes(150, 149, true), -EINVAL);
	assert_int_equal(comes(299, 1, true), 0);
	check_whole();
}

static void a_chunk_that_found_no_room_is_not_acknowledged(void **state)
{
	static const uint32_t ends[] = {70 * KIB, 200 * KIB, 201 * KIB};

	(void)state;
	snapshot.size = ends[2];
	for (uint32_t i = 0, from = 0; i < 3; from = ends[i++]) {
		fake.full = true;
		assert_int_equal(comes(from, ends[i] - from, i == 2), -ENOSPC);
		fake.full = false;
		assert_int_equal(comes(from, ends[i] - from, i == 2), 0);
	}
	check_whole();
}

/* Its last block is sealed by then, and other bytes under the same nonce would give the key stream away. */
static void nothing_is_added_after_an_end_that_failed(void **state)
{
	(void)state;
	snapshot.size = 300;
	assert_int_equal(comes(0, 100, false), 0);
	fake.full = true;
	assert_int_equal(comes(100, 200, true), -ENOSPC);
	fake.full = false;
	assert_int_equal(comes(300, 10, false), -EINVAL);
	assert_int_equal(comes(100, 200, true), 0);
	check_whole();
}

/* Else its end would hold up the log; more often, and each block would wait for the disk. */
static void a_large_one_is_synced_every_4_mib(void **state)
{
	const unsigned int before = fake.syncs;

	(void)state;
	snapshot.size = UINT64_C(9) * MIB;
	for (uint32_t i = 0; i < 9; i++)
		assert_int_equal(comes(i * MIB, MIB, false), 0);
	assert_int_equal(fake.syncs - before, 2);
	assert_int_equal(comes(9 * MIB, 0, true), 0);
	check_whole();
}

static void a_new_folder_takes_the_room_that_the_readme_states(void **state)
{
	(void)state;
	assert_int_equal(fake_find(&fake, "0000000000000001.wal")->size, 16 * MIB);
	assert_int_equal(fake_find(&fake, "reserve")->size, 256 * KIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(chunks_leave_no_gap_and_end_where_it_does, open_disk,
					    close_disk),
	    cmocka_unit_test_setup_teardown(a_chunk_that_found_no_room_is_not_acknowledged,
					    open_disk, close_disk),
	    cmocka_unit_test_setup_teardown(nothing_is_added_after_an_end_that_failed, open_disk,
					    close_disk),
	    cmocka_unit_test_setup_teardown(a_large_one_is_synced_every_4_mib, open_disk,
					    close_disk),
	    cmocka_unit_test_setup_teardown(a_new_folder_takes_the_room_that_the_readme_states,
					    open_disk, close_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
