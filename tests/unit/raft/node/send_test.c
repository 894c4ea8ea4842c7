/* SPDX-License-Identifier: BSD-2-Clause */
/* Which pieces of which snapshot followers get, while newer ones come and wishes change. */
#include "tests/unit/raft/node/parts.h"

static uint64_t receiver; /* whom the core is sending a snapshot */

typeof(raft_send_chunk) __wrap_raft_send_chunk;
int __wrap_raft_send_chunk(struct raft *r, uint64_t to, const struct raft_snapshot *snapshot,
			   uint64_t offset, struct raft_bytes *data, bool last)
{
	(void)r, (void)to;
	assert_int_equal(data->data[0], snapshot->index);
	note("%" PRIu64 " at %" PRIu64 "%s", snapshot->index, offset, last ? " ends" : "");
	return 0;
}

typeof(raft_unreachable) __wrap_raft_unreachable;
void __wrap_raft_unreachable(struct raft *r, uint64_t id)
{
	(void)r;
	note("%" PRIu64 " later", id);
}

typeof(transport_peer_address) __wrap_transport_peer_address;
const char *__wrap_transport_peer_address(struct transport *transport, uint64_t id)
{
	(void)transport;
	return id == 1 ? "one" : "another";
}

/* Member 3 is none any more. */
typeof(raft_get_progress) __wrap_raft_get_progress;
int __wrap_raft_get_progress(const struct raft *r, uint64_t id, struct raft_progress *progress)
{
	(void)r;
	*progress = (struct raft_progress){.snapshot = id == receiver};
	return id == 3 ? -ENOENT : 0;
}

static void want(uint64_t to, uint64_t index, uint64_t offset)
{
	node_send_wanted(&parts.node, &(struct raft_chunk_wanted){to, index, offset});
}

static const char *gets(uint64_t to, uint64_t index, uint64_t offset)
{
	want(to, index, offset);
	return settle();
}

static void put_in_force(uint64_t index)
{
	parts.oldest = parts.newest = index;
	parts.size = NODE_PIECE_SIZE + 5;
}

static void a_transfer_keeps_its_snapshot(void **state)
{
	(void)state;
	put_in_force(10);
	assert_string_equal(gets(1, 0, 0), "10 at 0");
	put_in_force(20);
	assert_string_equal(gets(1, 10, 4), "10 at 4");
	assert_string_equal(gets(1, 10, 5), "10 at 5 ends");
	assert_string_equal(gets(1, 0, 0), "20 at 0");
	assert_int_equal(parts.readers, 1);
}

static void a_transfer_goes_on_if_its_snapshot_is_there(void **state)
{
	(void)state;
	put_in_force(20);
	assert_string_equal(gets(1, 20, 4), "20 at 4");
	assert_string_equal(gets(1, 10, 4), "20 at 0");
}

static void only_the_newest_wish_is_answered(void **state)
{
	(void)state;
	put_in_force(10);
	want(1, 10, 1);
	want(1, 10, 2);
	node_send_look(&parts.node);
	assert_string_equal(gets(1, 10, 3), "10 at 3");
}

static void what_cannot_be_read_is_wanted_again(void **state)
{
	(void)state;
	put_in_force(10);
	parts.open_err = -EMFILE;
	assert_string_equal(gets(1, 0, 0), "warning: snapshot for node one: does not open, 1 later");
	parts.open_err = 0;
	parts.read_err = -EBADMSG;
	assert_string_equal(gets(1, 0, 0), "warning: snapshot for node one: is damaged, 1 later");
	parts.read_err = 0;
	assert_string_equal(gets(1, 0, 0), "10 at 0");
}

static void transfers_that_are_over_make_room(void **state)
{
	(void)state;
	put_in_force(10);
	for (uint64_t to = 1; to <= RAFT_MEMBERS_MAX; to++)
		assert_string_equal(gets(to, 0, 0), "10 at 0");
	assert_string_equal(gets(99, 0, 0), "99 later");
	receiver = 2;
	node_send_look(&parts.node);
	assert_int_equal(parts.readers, 1);
	assert_string_equal(gets(99, 0, 0), "10 at 0");
}

static void who_has_failed_sends_nothing(void **state)
{
	(void)state;
	put_in_force(10);
	want(1, 0, 0);
	parts.node.failed = true;
	assert_string_equal(settle(), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    parts_test(a_transfer_keeps_its_snapshot),
	    parts_test(a_transfer_goes_on_if_its_snapshot_is_there),
	    parts_test(only_the_newest_wish_is_answered),
	    parts_test(what_cannot_be_read_is_wanted_again),
	    parts_test(transfers_that_are_over_make_room),
	    parts_test(who_has_failed_sends_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
