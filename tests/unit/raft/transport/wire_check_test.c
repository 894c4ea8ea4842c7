// SPDX-License-Identifier: BSD-2-Clause
/* Protobuf by hand, at the bounds that keep a peer from making protobuf-c allocate without end. */
#include "raft/transport/wire_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "raft/transport/wire.h"

#define GOOD(text) assert_int_equal(wire_check((const uint8_t *)(text), sizeof(text) - 1), 0)
#define BAD(text)  assert_int_equal(wire_check((const uint8_t *)(text), sizeof(text) - 1), -EBADMSG)

static uint8_t bytes[2 << 20];

static void values_are_whole_and_of_their_type(void **state)
{
	(void)state;
	BAD("");
	GOOD("\x08\x01");
	BAD("\x08");
	BAD("\x08\x81");
	BAD("\x88");
	GOOD("\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01");
	BAD("\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01");
	GOOD("\x11........");
	BAD("\x11.......");
	BAD("\x11\x08\x01"); /* what is there would be a field by itself */
	BAD("\x10\x01");
	GOOD("\x7a\x02..");
	BAD("\x7a\x03\x08\x01");
	BAD("\x7a");
	GOOD("\x6a\x02\x08\x01"); /* inside an entry */
	BAD("\x6a\x01\x08");
}

static void a_later_release_may_add_fields(void **state)
{
	(void)state;
	GOOD("\x85\x01....");
	BAD("\x83\x01");                  /* a group */
	BAD("\x00\x01");                  /* number 0 */
	GOOD("\xf8\xff\xff\xff\x0f\x01"); /* the highest number */
	BAD("\x80\x80\x80\x80\x10\x01");
}

static void assert_at_most(size_t count, const char *field, size_t size)
{
	for (size_t i = 0; i <= count; i++)
		memcpy(bytes + i * size, field, size);
	assert_int_equal(wire_check(bytes, count * size), 0);
	assert_int_equal(wire_check(bytes, (count + 1) * size), -EBADMSG);
}

static void fields_have_a_count_and_a_size(void **state)
{
	(void)state;
	assert_at_most(1, "\x08\x01", 2);
	assert_at_most(RAFT_MESSAGE_ENTRIES_MAX, "\x6a\x00", 2);
	assert_at_most(WIRE_UNKNOWN_MAX, "\x80\x01\x00", 3);
	memcpy(bytes, "\x7a\x80\x80\x40", 4); /* a chunk of 1 MiB */
	assert_int_equal(wire_check(bytes, 4 + (1 << 20)), 0);
	bytes[1]++;
	assert_int_equal(wire_check(bytes, 5 + (1 << 20)), -EBADMSG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(values_are_whole_and_of_their_type),
	    cmocka_unit_test(a_later_release_may_add_fields),
	    cmocka_unit_test(fields_have_a_count_and_a_size),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
