/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define S ((int64_t)1000000000)
#define H (3600 * S)

static void test_durations(void **state)
{
	static const struct {
		int64_t ns;
		const char *text;
	} cases[] = {
	    {-S, "Less than a second"},
	    {S - 1, "Less than a second"},
	    {S, "1 second"},
	    {59 * S, "59 seconds"},
	    {60 * S, "About a minute"},
	    {120 * S, "2 minutes"},
	    {H - S, "59 minutes"},
	    {H, "About an hour"},
	    {H + H / 2, "2 hours"},
	    {47 * H, "47 hours"},
	    {48 * H, "2 days"},
	    {14 * 24 * H, "2 weeks"},
	    {60 * 24 * H, "2 months"},
	    {2 * 365 * 24 * H, "2 years"},
	};
	char text[32];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		container_status_duration(cases[i].ns, text);
		assert_string_equal(text, cases[i].text);
	}
}

/* As recorded from dockerd. */
static void test_status(void **state)
{
	struct health health = {.state = HEALTH_HEALTHY};
	struct container_view view = {
	    .state = CONTAINER_RUNNING, .started_ns = 100 * S, .health = &health};
	char text[CONTAINER_STATUS_SIZE];

	(void)state;
	container_status(&view, 110 * S, text);
	assert_string_equal(text, "Up 10 seconds (healthy)");
	health.state = HEALTH_STARTING;
	container_status(&view, 110 * S, text);
	assert_string_equal(text, "Up 10 seconds (health: starting)");
	health.state = HEALTH_NONE;
	container_status(&view, 110 * S, text);
	assert_string_equal(text, "Up 10 seconds");
	view.paused = true;
	container_status(&view, 110 * S, text);
	assert_string_equal(text, "Up 10 seconds (Paused)");
	assert_string_equal(container_status_word(&view), "paused");
	view.paused = false;
	assert_string_equal(container_status_word(&view), "running");
	view.state = CONTAINER_EXITED;
	view.finished_ns = 104 * S;
	container_status(&view, 120 * S, text);
	assert_string_equal(text, "Exited (0) 16 seconds ago");
	view.exit_code = 137;
	container_status(&view, 104 * S + 180 * S, text);
	assert_string_equal(text, "Exited (137) 3 minutes ago");
	view.state = CONTAINER_STARTING;
	assert_string_equal(container_status_word(&view), "created");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_durations),
	    cmocka_unit_test(test_status),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
