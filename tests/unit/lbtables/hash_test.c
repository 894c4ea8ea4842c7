// SPDX-License-Identifier: BSD-2-Clause
/*
 * lb_hash.h against the values of the first release (53aaa27). While a cluster is upgraded, nodes of
 * two releases must pick the same task for a flow, and new programs must find the old ones' flows.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lbtables/packet/lb_hash.h"

static const uint64_t key[2] = {0x0123456789abcdef, 0xfedcba9876543210};

static void flows_hash_as_in_every_release(void **state)
{
	(void)state;
	assert_int_equal(lb_flow_hash(key, 0x076433c6, 0x0a0200c0, 0x409c, 0x401f, 6),
			 0x77e1930aa27bc11e);
	assert_int_equal(lb_flow_hash(key, 0x076433c6, 0x0a0200c0, 0x409c, 0x401f, 17),
			 0x828fda908d57af3c);
}

static void keys_hash_as_in_every_release(void **state)
{
	(void)state;
	assert_int_equal(lb_table_hash(key[0], 1), 0x1296fd1b);
	assert_int_equal(lb_table_hash(key[0], key[1]), 0x2b2e714a);
}

static void a_slot_is_the_upper_half_as_a_fraction(void **state)
{
	(void)state;
	assert_int_equal(lb_ring_slot(UINT32_MAX, 1000), 0);
	assert_int_equal(lb_ring_slot(1ULL << 63, 1000), 500);
	assert_int_equal(lb_ring_slot(UINT64_MAX, 1000), 999);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(flows_hash_as_in_every_release),
	    cmocka_unit_test(keys_hash_as_in_every_release),
	    cmocka_unit_test(a_slot_is_the_upper_half_as_a_fraction),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
