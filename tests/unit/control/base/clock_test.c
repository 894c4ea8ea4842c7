/* SPDX-License-Identifier: BSD-2-Clause */
/* Which clock is read, and in which unit. */
#include "control/base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

typeof(clock_gettime) __wrap_clock_gettime;
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
	*now = (struct timespec){clock == CLOCK_REALTIME ? 1800000000 : 7, 123456789};
	return 0;
}

static void each_has_its_own_time(void **state)
{
	(void)state;
	assert_int_equal(clock_wall_ns(), 1800000000123456789);
	assert_int_equal(clock_steady_ns(), 7123456789);
	assert_int_equal(clock_steady_ms(), 7123);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_has_its_own_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
