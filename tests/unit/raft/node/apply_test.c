/* SPDX-License-Identifier: BSD-2-Clause */
/* The order in which entries and snapshots reach the store, whenever the disk has them. */
#include "tests/unit/raft/node/parts.h"

#include <stdlib.h>

static struct raft_node *const node = &parts.node;

static uint64_t apply(void *context, uint64_t index, const void *command, size_t size)
{
	(void)context, (void)command, (void)size;
	note("apply %" PRIu64, index);
	return 100 + index;
}

static int restore_begin(void *context, uint64_t size)
{
	(void)context;
	assert_int_equal(size, parts.size);
	return 0;
}

static int restore_chunk(void *context, const void *data, size_t size)
{
	(void)context;
	note("%zu of %u", size, *(const uint8_t *)data);
	return 0;
}

static int restore_end(void *context, uint64_t index)
{
	(void)context;
	note("restore %" PRIu64, index);
	return 0;
}

static void done(void *context, int err, uint64_t index, uint64_t result)
{
	(void)context;
	if (err)
		note("%" PRIu64 " %s", index, err == RAFT_UNKNOWN ? "unknown" : "lost");
	else
		note("%" PRIu64 " gives %" PRIu64, index, result);
}

static int set_up(void **state)
{
	const int err = parts_set_up(state);

	node->store = (struct raft_store){.apply = apply,
					  .restore_begin = restore_begin,
					  .restore_chunk = restore_chunk,
					  .restore_end = restore_end};
	return err;
}

static void queue(struct raft_effects *effects)
{
	assert_int_equal(node_apply_reserve(node), 0);
	node_apply_queue(node, effects);
}

/* Of term 1. */
static struct raft_entry *commit(uint64_t first, size_t count)
{
	struct raft_entry *entries = calloc(count, sizeof(*entries));

	for (size_t i = 0; i < count; i++)
		entries[i] =
		    (struct raft_entry){.index = first + i, .term = 1, .type = RAFT_ENTRY_COMMAND};
	queue(&(struct raft_effects){.committed = entries, .committed_count = count});
	return entries;
}

static void comes(uint64_t index)
{
	queue(&(struct raft_effects){.has_install = true, .install.index = index});
}

static void is_written(uint64_t index)
{
	parts.oldest = index;
	node_apply_installed(node, &(struct raft_snapshot){.index = index});
}

static void await(struct waiters *waiters, uint64_t index, uint64_t term)
{
	assert_int_equal(waiters_reserve(waiters), 0);
	waiters_add(waiters, &(struct waiter){.index = index, .term = term, .done = done});
}

static void each_who_waits_hears_of_its_own_entry(void **state)
{
	(void)state;
	await(&node->proposals, 1, 1);
	await(&node->proposals, 2, 7);
	await(&node->proposals, 3, 1);
	await(&node->reads, 3, 0);
	commit(1, 2);
	assert_string_equal(settle(), "apply 1, 1 gives 101, apply 2, 2 lost");
	comes(3);
	is_written(3);
	commit(3, 2);
	assert_string_equal(settle(), "restore 3, apply 4, 3 unknown, 4 gives 0");
}

static void commit_large(uint64_t first, size_t count, size_t size)
{
	static const uint8_t command[NODE_PIECE_SIZE];
	struct raft_entry *entries = commit(first, count);

	for (size_t i = 0; i < count; i++)
		entries[i].data = raft_bytes_new(command, size);
}

static void a_long_queue_is_applied_over_several_turns(void **state)
{
	uv_handle_t *hurry = (uv_handle_t *)&node->hurry;

	(void)state;
	await(&node->reads, 5, 0);
	commit_large(1, 3, NODE_PIECE_SIZE / 2);
	commit_large(4, 2, NODE_PIECE_SIZE);
	assert_string_equal(settle(), "apply 1, apply 2");
	assert_true(uv_is_active(hurry));
	assert_string_equal(settle(), "apply 3, apply 4");
	uv_idle_stop(&node->hurry);
	assert_string_equal(settle(), "apply 5, 5 gives 0");
	assert_false(uv_is_active(hurry));
}

static void nothing_overtakes_a_snapshot(void **state)
{
	(void)state;
	parts.size = 300000;
	commit(1, 1);
	comes(10);
	commit(11, 1);
	assert_string_equal(settle(), "apply 1");
	is_written(10);
	assert_string_equal(settle(), "262144 of 10, 37856 of 10, restore 10, apply 11");
	comes(11); /* has no news */
	commit(12, 1);
	assert_string_equal(settle(), "apply 12");
}

/* The store is still busy with the first when the third replaces the second on disk. */
static void entries_are_skipped_with_the_snapshot_that_they_follow(void **state)
{
	(void)state;
	comes(10);
	is_written(10);
	node_apply(node);
	comes(20);
	is_written(20);
	commit(21, 2);
	comes(30);
	is_written(30);
	commit(31, 1);
	assert_string_equal(settle(), "restore 10, restore 30, apply 31");
}

static void a_snapshot_is_replaced_before_the_loop_hears_of_it(void **state)
{
	(void)state;
	comes(10);
	is_written(10);
	comes(20);
	parts.oldest = 20;
	assert_string_equal(settle(), "");
	is_written(20);
	assert_string_equal(settle(), "restore 20");
}

static void a_shortage_is_waited_out(void **state)
{
	static const int shortages[] = {-ENOMEM, -EMFILE, -ENFILE};

	(void)state;
	comes(10);
	is_written(10);
	for (size_t i = 0; i < sizeof(shortages) / sizeof(*shortages); i++) {
		parts.open_err = shortages[i];
		assert_string_equal(settle(), "");
	}
	parts.open_err = 0;
	assert_string_equal(settle(), "restore 10");
}

static void a_snapshot_that_is_missing_is_the_end(void **state)
{
	(void)state;
	comes(10);
	is_written(10);
	commit(11, 1);
	parts.open_err = -ENOENT;
	assert_string_equal(settle(), "fails ENOENT: snapshot at 10: does not open");
}

static void so_is_one_that_is_damaged(void **state)
{
	(void)state;
	comes(10);
	is_written(10);
	commit(11, 1);
	parts.read_err = -EBADMSG;
	assert_string_equal(settle(), "fails EBADMSG: is damaged");
}

static void so_are_members_that_are_none(void **state)
{
	struct raft_entry *entries = commit(1, 2);

	(void)state;
	await(&node->reads, 1, 0);
	entries[0].type = RAFT_ENTRY_MEMBERS;
	entries[0].data = raft_bytes_new("odd", 3);
	assert_string_equal(settle(), "fails EBADMSG: entry 1: not a membership");
}

static void a_start_reads_all_or_says_why(void **state)
{
	const struct raft_snapshot snapshot = {.index = 10};
	struct raft_error error;

	(void)state;
	parts.open_err = -EMFILE;
	assert_int_equal(node_restore_now(node, &snapshot, &error), -EMFILE);
	assert_string_equal(error.text, "snapshot at 10: does not open");
	parts.open_err = 0;
	parts.read_err = -EBADMSG;
	assert_int_equal(node_restore_now(node, &snapshot, &error), -EBADMSG);
	assert_string_equal(error.text, "snapshot at 10: is damaged");
	parts.read_err = 0;
	parts.size = UINT64_C(2) * NODE_PIECE_SIZE;
	assert_int_equal(node_restore_now(node, &snapshot, &error), 0);
	assert_string_equal(settle(), "262144 of 10, 262144 of 10, restore 10");
}

#define apply_test(name) cmocka_unit_test_setup_teardown(name, set_up, parts_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    apply_test(each_who_waits_hears_of_its_own_entry),
	    apply_test(a_long_queue_is_applied_over_several_turns),
	    apply_test(nothing_overtakes_a_snapshot),
	    apply_test(entries_are_skipped_with_the_snapshot_that_they_follow),
	    apply_test(a_snapshot_is_replaced_before_the_loop_hears_of_it),
	    apply_test(a_shortage_is_waited_out),
	    apply_test(a_snapshot_that_is_missing_is_the_end),
	    apply_test(so_is_one_that_is_damaged),
	    apply_test(so_are_members_that_are_none),
	    apply_test(a_start_reads_all_or_says_why),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
