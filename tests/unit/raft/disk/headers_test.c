// SPDX-License-Identifier: BSD-2-Clause
/* Names and headers of a member's files, and its keyring: segment.c, snapshot_file.c, seal.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "raft/disk/bytes.h"
#include "raft/disk/crc32c.h"
#include "raft/disk/segment.h"
#include "raft/disk/snapshot_file.h"
#include "raft/disk/wal.h"
#include "tests/unit/raft/disk/story.h"

static struct seal *seal;
static uint8_t bytes[DISK_SNAPSHOT_HEADER_SIZE];

/* An administrator's copy beside it must not be replayed, nor deleted as old. */
static void names_are_exact(void **state)
{
	uint64_t index, term;

	(void)state;
	assert_true(wal_parse_name("000000000000000a.wal", &index));
	assert_false(wal_parse_name("000000000000000a.wal.bak", &index));
	assert_false(wal_parse_name("a.wal", &index));
	assert_true(
	    snapshot_parse_name("000000000000000a-0000000000000002.snapshot", &index, &term));
	assert_false(snapshot_parse_name("000000000000000a-0000000000000002.old", &index, &term));
}

static int segment_with(uint64_t number, uint64_t first_index, uint64_t previous_end)
{
	struct segment_header header = {
	    .number = number, .first_index = first_index, .previous_end = previous_end};

	assert_int_equal(segment_header_encode(&header, seal, bytes), 0);
	assert_int_equal(segment_header_decode(bytes, SEGMENT_HEADER_SIZE - 1, &header), -EBADMSG);
	return segment_header_decode(bytes, SEGMENT_HEADER_SIZE, &header);
}

static void every_segment_but_the_first_follows_another(void **state)
{
	(void)state;
	assert_int_equal(segment_with(1, 1, 0), 0);
	assert_int_equal(segment_with(2, 1, 8), 0);
	assert_int_equal(segment_with(0, 1, 0), -EBADMSG);
	assert_int_equal(segment_with(1, 0, 0), -EBADMSG);
	assert_int_equal(segment_with(1, 1, 8), -EBADMSG);
	assert_int_equal(segment_with(2, 1, 0), -EBADMSG);
}

/* With one word replaced and the checksum made good. snapshot_file.h has the places. */
static int snapshot_with(size_t at, uint32_t word)
{
	struct snapshot_header header = {.snapshot = {.index = 5, .term = 2}};
	int err;

	assert_int_equal(snapshot_header_encode(&header, seal, bytes), 0);
	assert_int_equal(snapshot_header_decode(bytes, sizeof(bytes) - 1, &header), -EBADMSG);
	bytes_put32(bytes + at, word);
	bytes_put32(bytes + 8, crc32c(bytes + 12, sizeof(bytes) - 12));
	err = snapshot_header_decode(bytes, sizeof(bytes), &header);
	return err ? err : snapshot_header_open(bytes, seal, &header);
}

static void a_snapshots_header_is_bounded_and_sealed(void **state)
{
	(void)state;
	assert_int_equal(snapshot_with(16, 5), 0);
	assert_int_equal(snapshot_with(16, 6), -EKEYREJECTED);
	assert_int_equal(snapshot_with(0, 0), -EBADMSG);
	assert_int_equal(snapshot_with(36, 1 << 30), -EBADMSG);
	assert_int_equal(snapshot_with(40, 4096), -EBADMSG);
	assert_int_equal(snapshot_with(44, sizeof(bytes) - 96), -EKEYREJECTED);
	assert_int_equal(snapshot_with(44, sizeof(bytes) - 95), -EBADMSG);
}

static void a_keyring_has_from_one_to_all_keys(void **state)
{
	struct disk_keyring ring = {.active = 1};

	(void)state;
	assert_int_equal(disk_keyring_check(&ring), -EINVAL);
	for (; ring.count < DISK_KEYS_MAX; ring.count++)
		ring.keys[ring.count].id = ring.count + 1;
	assert_int_equal(disk_keyring_check(&ring), 0);
	ring.count++;
	assert_int_equal(disk_keyring_check(&ring), -EINVAL);
}

int main(void)
{
	static const uint8_t salt[DISK_SALT_SIZE];
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(names_are_exact),
	    cmocka_unit_test(every_segment_but_the_first_follows_another),
	    cmocka_unit_test(a_snapshots_header_is_bounded_and_sealed),
	    cmocka_unit_test(a_keyring_has_from_one_to_all_keys),
	};
	int failed = seal_new(&story_second_key, SEAL_WAL, salt, &seal);

	failed = failed || cmocka_run_group_tests(tests, NULL, NULL);
	seal_free(seal);
	return failed;
}
