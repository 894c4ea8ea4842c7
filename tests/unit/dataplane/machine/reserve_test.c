// SPDX-License-Identifier: BSD-2-Clause
/* The kernel's list of reserved ports, at all sizes, in a namespace of the test's own. */
#include "dataplane/machine/reserve.h"

#include "tests/unit/shell.h"

#include "tests/unit/alone.h"

#define LIST "/proc/sys/net/ipv4/ip_local_reserved_ports"

static uint64_t ours[RESERVE_WORDS];

/* Of every `period` ports from `first` on, `run` in a row. */
struct pattern {
	uint32_t first, last, period, run;
};

static void reserve(uint64_t *owner, struct pattern pattern)
{
	uint64_t wanted[RESERVE_WORDS] = {0};

	for (uint32_t port = pattern.first; port <= pattern.last; port++)
		if ((port - pattern.first) % pattern.period < pattern.run)
			wanted[port / 64] |= 1ULL << port % 64;
	assert_int_equal(reserve_ports(owner, wanted, NULL), 0);
}

/* awk makes the same list in the kernel's words. */
static void assert_reserved(struct pattern p)
{
	shell("dd if=" LIST " bs=1M status=none > /tmp/is; "
	      "awk 'BEGIN { for (p = %u; p <= %u; p += %u) { printf \"%%s%%d\", comma, p; "
	      "if (%u > 1) printf \"-%%d\", p + %u - 1; comma = \",\" } print \"\" }' | cmp - /tmp/is",
	      p.first, p.last, p.period, p.run, p.run);
}

static const struct pattern none = {1, 0, 1, 1};

static void any_number_of_scattered_ports(void **state)
{
	static const struct pattern patterns[] = {
	    {7000, 9040, 10, 1}, {10000, 16810, 10, 1},    {10000, 16820, 10, 1}, {1, 65535, 2, 1},
	    {1, 65534, 3, 2},    {1, 65535, 65535, 65535}, {65535, 65535, 1, 1},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
		reserve(ours, patterns[i]);
		assert_reserved(patterns[i]);
	}
	reserve(ours, none);
	assert_reserved(none);
}

static void a_long_list_of_others_stays(void **state)
{
	const struct pattern pattern = {1, 65533, 4, 1};
	uint64_t others[RESERVE_WORDS] = {0};

	(void)state;
	reserve(others, pattern);
	reserve(ours, (struct pattern){3, 65535, 4, 1});
	assert_reserved((struct pattern){1, 65535, 2, 1});
	reserve(ours, none);
	assert_reserved(pattern);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(any_number_of_scattered_ports),
	    cmocka_unit_test(a_long_list_of_others_stays),
	};

	alone_enter();
	return cmocka_run_group_tests_name("reserve", tests, NULL, NULL);
}
