/* SPDX-License-Identifier: BSD-2-Clause */
/* What may wait for one peer: the bounds that the README states. */
#include "raft/transport/outbox.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "raft/transport/wire.h"

static struct outbox outbox;

/* How many more of these it takes; size: of each, as it is counted. */
static int fill(uint8_t type, size_t size)
{
	for (int count = 0; count < 10000; count++) {
		struct raft_message message = {.type = type};
		int err;

		if (size) {
			message.chunk = raft_bytes_new(NULL, size);
			message.chunk->size -= (uint32_t)(wire_size_guess(&message) - size);
		}
		err = outbox_push(&outbox, &message);
		raft_message_clear(&message);
		if (err)
			return err == -ENOBUFS ? count : err;
	}
	return -1;
}

static void a_full_lane_leaves_the_other_its_room(void **state)
{
	(void)state;
	outbox_init(&outbox);
	for (int round = 0; round < 2; round++) {
		assert_int_equal(fill(RAFT_APPEND, 0), 4096);
		assert_int_equal(fill(RAFT_HEARTBEAT, 0), 1024);
		assert_int_equal(outbox_clear(&outbox), 4096 + 1024);
		assert_true(outbox_is_empty(&outbox));
	}
}

static void bytes_are_bounded_too(void **state)
{
	struct raft_message message;

	(void)state;
	outbox_init(&outbox);
	assert_int_equal(fill(RAFT_SNAPSHOT, 1 << 20), 16);
	assert_true(outbox_pop(&outbox, &message));
	raft_message_clear(&message);
	assert_int_equal(fill(RAFT_SNAPSHOT, 1 << 20), 1);
	assert_int_equal(outbox_clear(&outbox), 16);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_full_lane_leaves_the_other_its_room),
	    cmocka_unit_test(bytes_are_bounded_too),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
