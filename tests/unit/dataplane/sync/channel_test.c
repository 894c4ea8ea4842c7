// SPDX-License-Identifier: BSD-2-Clause
/* Two channels, with the test as the wire between them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "dataplane/sync/channel.h"
#include "dataplane/sync/siphash.h"

static const struct channel_ends dialer = {{1, 2}, 7, 10, 20, true}, listener = {{1, 2}, 8, 20, 10, false};
static const struct copy copies[FRAME_COPIES_MAX] = {{.service = 42}};
static struct channel *ends[2];
static int wires[2];
static char bytes[1024];

static int close_both(void **state)
{
	(void)state;
	for (int i = 0; i < 2 && ends[i]; i++) {
		channel_close(&ends[i]);
		close(wires[i]);
	}
	return 0;
}

static size_t take(int from)
{
	channel_flush(ends[from]);
	return (size_t)read(wires[from], bytes, sizeof(bytes));
}

static const struct frame *give(int to, const char *from, size_t size)
{
	assert_int_equal(write(wires[to], from, size), size);
	return channel_receive(ends[to]);
}

/* True: the listener has accepted the dialer's proof. */
static bool shake_hands(struct channel_ends first)
{
	const struct frame *proof;

	close_both(NULL);
	for (int i = 0; i < 2; i++) {
		int pair[2];

		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
		ends[i] = channel_open(pair[0], i ? &listener : &first);
		wires[i] = pair[1];
	}
	assert_null(give(0, bytes, take(1)));
	proof = give(1, bytes, take(0));
	assert_int_equal(ends[1]->error, proof ? 0 : -EBADMSG);
	assert_int_equal(!give(0, bytes, take(1)), !proof);
	return proof && proof->value == dialer.id;
}

static size_t one_frame(void)
{
	assert_true(shake_hands(dialer));
	channel_send(ends[1], (struct frame){.type = FRAME_COPIES, .count = 1}, copies);
	return take(1);
}

/* The reference implementation's vectors for 0, 8 and 16 bytes. */
static void the_code_is_siphash(void **state)
{
	static const uint64_t counting[] = {0x0706050403020100, 0x0f0e0d0c0b0a0908};

	(void)state;
	assert_int_equal(siphash(counting, counting, 0), 0x726fdb47dd0e0e31);
	assert_int_equal(siphash(counting, counting, 8), 0x93f5f5799a932462);
	assert_int_equal(siphash(counting, counting, 16), 0x3f2acc7f57c29bdb);
}

static void a_proof_needs_the_key_and_both_nodes(void **state)
{
	(void)state;
	assert_false(shake_hands((struct channel_ends){{1, 3}, 7, 10, 20, true}));
	assert_false(shake_hands((struct channel_ends){{1, 2}, 7, 10, 30, true}));
	assert_false(shake_hands((struct channel_ends){{1, 2}, 7, 10, 20, false}));
	assert_false(shake_hands(listener));
}

static void a_frame_counts_once_and_only_on_its_connection(void **state)
{
	const size_t size = one_frame();
	char kept[sizeof(bytes)];

	(void)state;
	memcpy(kept, bytes, size);
	for (size_t i = 0; i < size - 1; i++)
		assert_null(give(0, kept + i, 1));
	assert_memory_equal(give(0, kept + size - 1, 1) + 1, copies, sizeof(*copies));
	for (int to = 0; to < 2; to++) {
		assert_null(give(to, kept, size));
		assert_int_equal(ends[to]->error, -EBADMSG);
	}
	one_frame();
	assert_null(give(0, kept, size));
	assert_int_equal(ends[0]->error, -EBADMSG);
}

static void no_changed_byte_passes(void **state)
{
	(void)state;
	for (size_t at = 0, size; at < (size = one_frame()); at++) {
		bytes[at] ^= 1;
		assert_null(give(0, bytes, size));
	}
}

static void a_peer_that_does_not_read_costs_bounded_memory(void **state)
{
	(void)state;
	one_frame();
	while (!ends[1]->error) {
		channel_send(ends[1], (struct frame){.type = FRAME_COPIES, .count = FRAME_COPIES_MAX}, copies);
		channel_flush(ends[1]);
		assert_true(channel_queued(ends[1]) <= 2UL * CHANNEL_QUEUE_MAX);
	}
	assert_int_equal(ends[1]->error, -ENOBUFS);
}

static void frames_that_were_read_ahead_outlive_their_sender(void **state)
{
	const size_t size = one_frame();

	(void)state;
	assert_null(give(0, bytes, 5));
	assert_int_equal(write(wires[0], bytes + 5, size - 5), size - 5);
	assert_int_equal(shutdown(wires[0], SHUT_WR), 0);
	assert_true(channel_read_ahead(ends[0]));
	assert_false(channel_read_ahead(ends[0]));
	assert_int_equal(channel_backlog(ends[0]), size - 5);
	assert_memory_equal(channel_receive(ends[0]) + 1, copies, sizeof(*copies));
	assert_null(channel_receive(ends[0]));
	assert_int_equal(ends[0]->error, -ECONNRESET);
}

static void a_full_backlog_makes_the_sender_wait(void **state)
{
	(void)state;
	one_frame();
	while (channel_read_ahead(ends[0])) {
		assert_true(channel_backlog(ends[0]) <= CHANNEL_QUEUE_MAX);
		assert_true(write(wires[0], copies, sizeof(copies)) > 0);
	}
	assert_true(channel_backlog(ends[0]) > CHANNEL_QUEUE_MAX / 2);
	assert_int_equal(ends[0]->error, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_code_is_siphash),
	    cmocka_unit_test(a_proof_needs_the_key_and_both_nodes),
	    cmocka_unit_test(a_frame_counts_once_and_only_on_its_connection),
	    cmocka_unit_test(no_changed_byte_passes),
	    cmocka_unit_test(a_peer_that_does_not_read_costs_bounded_memory),
	    cmocka_unit_test(frames_that_were_read_ahead_outlive_their_sender),
	    cmocka_unit_test(a_full_backlog_makes_the_sender_wait),
	};

	return cmocka_run_group_tests(tests, NULL, close_both);
}
