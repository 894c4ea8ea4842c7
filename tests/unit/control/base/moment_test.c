/* SPDX-License-Identifier: BSD-2-Clause */
/* What --since, --until and --filter until= may say. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "control/base/moment.h"

#define S    ((int64_t)1000000000)
#define NOW  (1770000000 * S) /* 2026-02-02T02:40:00Z */
#define NOON (1769860800 * S) /* 2026-01-31T12:00:00Z */

static void test_good(void **state)
{
	static const struct {
		const char *text;
		int64_t time_ns;
	} cases[] = {{NULL, 0},
		     {"", 0},
		     {"0", 0},
		     {"10m", NOW - 600 * S},
		     {"1h30m", NOW - 5400 * S},
		     {"1.5h", NOW - 5400 * S},
		     {"24h", NOW - 86400 * S},
		     {"100ms", NOW - S / 10},
		     {"-10s", NOW + 10 * S},
		     {"1769860800", NOON},
		     {"1769860800.5", NOON + S / 2},
		     {"1769860800.000000001", NOON + 1},
		     {"2026-01-31T12:00:00Z", NOON},
		     {"2026-01-31T12:00:00.25Z", NOON + S / 4},
		     {"2026-01-31T13:00+01:00", NOON},
		     {"2026-01-31T09:30:00-02:30", NOON},
		     {"2026-01-31Z", NOON - 12 * 3600 * S},
		     /* The machine's zone, two hours before UTC here. */
		     {"2026-01-31T14:00:00", NOON},
		     {"2026-01-31T14:00:00.5", NOON + S / 2},
		     {"2026-01-31T14:00", NOON},
		     {"2026-01-31T14", NOON},
		     {"2026-01-31", NOON - 14 * 3600 * S}};

	(void)state;
	setenv("TZ", "TST-2", 1);
	tzset();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		int64_t time_ns = -1;

		if (moment_parse(cases[i].text, NOW, &time_ns, NULL) || time_ns != cases[i].time_ns)
			fail_msg("%s: %lld", cases[i].text, (long long)time_ns);
	}
}

static void test_bad(void **state)
{
	static const char *const cases[] = {"x",
					    "1h30",
					    "1x",
					    "2026-01-3",
					    "2026-02-30",
					    "2026-01-31T",
					    "2026-01-31T1",
					    "2026-01-31T25:00",
					    "-1",
					    "1.x",
					    "9999999999999",
					    "2026-01-31T14:00:00+1",
					    "99999999h",
					    "2026-01-31z",
					    "1769860800 "};
	struct error error;
	int64_t time_ns = 7;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (moment_parse(cases[i], NOW, &time_ns, &error) != -EINVAL)
			fail_msg("%s: %lld", cases[i], (long long)time_ns);
	}
	assert_int_equal(time_ns, 7);
}

/* As dockerd: a day in winter is read with the summer's offset, if it is summer. */
static void test_the_offset_is_todays(void **state)
{
	(void)state;
	setenv("TZ", "WIN-1SUM,M3.5.0,M10.5.0", 1);
	tzset();
	for (int64_t day = 0; day < 150; day += 10) { /* summer time begins on the 55th */
		struct error error;
		int64_t time_ns;

		assert_int_equal(
		    moment_parse("2026-01-31T13", NOW + day * 86400 * S, &time_ns, &error), 0);
		assert_int_equal(time_ns, day < 55 ? NOON : NOON - 3600 * S);
	}
}

static void test_seconds_that_no_time_holds(void **state)
{
	struct error error;
	int64_t time_ns;

	(void)state;
	assert_int_equal(moment_parse("9223372035.9", NOW, &time_ns, &error), 0);
	assert_true(moment_parse("9223372036.9", NOW, &time_ns, &error) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_good),
	    cmocka_unit_test(test_bad),
	    cmocka_unit_test(test_the_offset_is_todays),
	    cmocka_unit_test(test_seconds_that_no_time_holds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
