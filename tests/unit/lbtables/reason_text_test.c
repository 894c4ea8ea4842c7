/* SPDX-License-Identifier: BSD-2-Clause */
/* Reasons in words: lb_reason_text.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lbtables/lb_reason_text.h"

/* A name is a label of a metric. */
static void each_has_a_name_of_its_own_and_help(void **state)
{
	(void)state;
	for (uint32_t reason = 0; reason < LB_REASON_COUNT; reason++) {
		assert_string_not_equal(lb_reason_help(reason), "");
		for (uint32_t other = reason + 1; other <= LB_REASON_COUNT; other++)
			assert_string_not_equal(lb_reason_name(reason), lb_reason_name(other));
	}
}

/* The programs of a later release may give it. */
static void one_that_this_build_does_not_know(void **state)
{
	(void)state;
	assert_string_equal(lb_reason_name(LB_REASON_COUNT), "unknown");
	assert_string_equal(lb_reason_help(LB_REASON_COUNT), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_has_a_name_of_its_own_and_help),
	    cmocka_unit_test(one_that_this_build_does_not_know),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
