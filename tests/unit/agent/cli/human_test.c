/* SPDX-License-Identifier: BSD-2-Clause */
/* Times, sizes and names in docker's words, on both sides of each place where the words change. */
#include "agent/cli/output/human.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define S      INT64_C(1000000000)
#define MINUTE (60 * S)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)

struct time_case {
	int64_t ns;
	const char *words;
};

static void check_times(void (*say)(int64_t, char *), const struct time_case *cases)
{
	char text[HUMAN_SIZE];

	for (; cases->words; cases++) {
		say(cases->ns, text);
		assert_string_equal(text, cases->words);
	}
}

static void check_string(json_t *made, const char *wanted)
{
	assert_string_equal(json_string_value(made), wanted);
	json_decref(made);
}

static void rough_durations(void **state)
{
	static const struct time_case cases[] = {
	    {S - 1, "Less than a second"}, {S, "1 second"},
	    {59 * S, "59 seconds"},        {MINUTE, "About a minute"},
	    {2 * MINUTE, "2 minutes"},     {HOUR - 1, "59 minutes"},
	    {HOUR, "About an hour"},       {90 * MINUTE - 1, "About an hour"},
	    {90 * MINUTE, "2 hours"},      {47 * HOUR, "47 hours"},
	    {2 * DAY, "2 days"},           {14 * DAY - HOUR, "13 days"},
	    {14 * DAY, "2 weeks"},         {60 * DAY - HOUR, "8 weeks"},
	    {60 * DAY, "2 months"},        {730 * DAY - HOUR, "24 months"},
	    {730 * DAY, "2 years"},        {0, NULL}};

	(void)state;
	check_times(human_duration, cases);
}

static void exact_durations(void **state)
{
	static const struct time_case cases[] = {
	    {0, "0s"},          {999, "999ns"},
	    {1000, "1\u00b5s"}, {999050, "999.05\u00b5s"},
	    {1000000, "1ms"},   {S - 1, "999.999999ms"},
	    {S, "1s"},          {59 * S + S / 2, "59.5s"},
	    {MINUTE, "1m0s"},   {HOUR - S, "59m59s"},
	    {HOUR, "1h0m0s"},   {DAY + 2 * MINUTE + 3 * S, "24h2m3s"},
	    {0, NULL}};

	(void)state;
	check_times(human_exact, cases);
}

static void sizes(void **state)
{
	char text[HUMAN_SIZE];

	(void)state;
	human_size(999, 3, text);
	assert_string_equal(text, "999B");
	human_size(1000, 3, text);
	assert_string_equal(text, "1kB");
	human_size(1984000, 3, text);
	assert_string_equal(text, "1.98MB");
	human_bytes(1023, text);
	assert_string_equal(text, "1023B");
	human_bytes(1536 << 20, text);
	assert_string_equal(text, "1.5GiB");
}

static void names(void **state)
{
	(void)state;
	check_string(human_cut("\u00e4bc", 3), "\u00e4bc");
	check_string(human_cut("\u00e4bcd", 3), "\u00e4b\u2026");
	check_string(human_image("web:1@sha256:ab"), "web:1");
	check_string(human_image("localhost:5000/web@sha256:ab"), "localhost:5000/web@sha256:ab");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(rough_durations),
	    cmocka_unit_test(exact_durations),
	    cmocka_unit_test(sizes),
	    cmocka_unit_test(names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
