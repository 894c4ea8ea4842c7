/* SPDX-License-Identifier: BSD-2-Clause */
/* Health checks that run. What they mean is for health_test.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/container/process.h"
#include "control/base/nanoseconds.h"
#include "tests/unit/agent/container/bed.h"

#define SOON (NS_PER_S / 50)

static struct container *run(struct bed *bed, const char *id, const struct container_health *health)
{
	static const char *const args[] = {"sh", "-c", "while :; do sleep 0.01; done", NULL};
	struct container *container =
	    bed_create(bed, &(struct container_options){
				.id = id, .args = args, .health = *health, .stop_grace_ns = -1});

	bed_reopen(bed);
	container = runtime_find(bed->runtime, id);
	assert_int_equal(bed_start(bed, container, NULL), 0);
	return container;
}

static const struct health *health(const struct container *container)
{
	return container_view(container).health;
}

static void it_follows_what_the_command_says(void **state)
{
	static const char *const test[] = {"CMD-SHELL", "echo looked; echo again >&2; cat /good",
					   NULL};
	const struct container_health config = {
	    .test = test, .interval_ns = SOON, .retries = 2, .timeout_ns = 10 * NS_PER_S};
	struct bed *bed = *state;
	struct container *container = run(bed, "checked", &config);
	const struct runtime_counters *counters = runtime_counters(bed->runtime);
	const struct health_result *first;

	assert_int_equal(health(container)->state, HEALTH_STARTING);
	bed_until(bed, health(container)->state == HEALTH_UNHEALTHY);
	assert_int_equal(health(container)->failing_streak, 2);
	assert_int_equal(counters->health_checks, 2);
	assert_int_equal(counters->health_checks_failed, 2);
	first = &health(container)->log[0];
	assert_int_equal(first->exit_code, 1);
	assert_string_equal(first->output,
			    "looked\nagain\ncat: can't open '/good': No such file or directory\n");
	assert_true(first->start_ns > container_view(container).started_ns);
	assert_true(first->end_ns > first->start_ns && first[1].start_ns > first->end_ns);
	assert_string_equal(bed->heard, "checked started, checked health, ");
	alone_write(BED_FOLDER "/tasks/checked/merged/good", "");
	bed_until(bed, health(container)->state == HEALTH_HEALTHY);
	assert_string_equal(bed->heard, "checked started, checked health, checked health, ");
	assert_true(counters->health_checks > counters->health_checks_failed);
	bed_remove(bed, container);
}

/* With all that it has started, and nobody else. */
static void one_that_takes_too_long_is_ended(void **state)
{
	static const char *const test[] = {"CMD-SHELL", "sleep 1234 & sleep 1234", NULL};
	const struct container_health config = {
	    .test = test, .interval_ns = SOON, .retries = 1, .timeout_ns = 500 * NS_PER_MS};
	struct bed *bed = *state;
	struct container *container = run(bed, "slow", &config);

	bed_until(bed, process_find("1234", "") > 0);
	bed_until(bed, health(container)->log_count == 1);
	bed_until(bed, !process_find("1234", "")); /* before the next one begins */
	assert_int_equal(health(container)->state, HEALTH_UNHEALTHY);
	assert_int_equal(health(container)->log[0].exit_code, -1);
	assert_string_equal(health(container)->log[0].output,
			    "Health check exceeded timeout (500 ms)");
	assert_int_equal(container_view(container).state, CONTAINER_RUNNING);
	bed_remove(bed, container);
}

/* One that stands still answers nothing, which says nothing of its health. */
static void none_while_it_stands_still(void **state)
{
	static const char *const test[] = {"CMD", "sleep", "1234", NULL};
	const struct container_health config = {
	    .test = test, .interval_ns = SOON, .retries = 1, .timeout_ns = 100 * NS_PER_S};
	struct bed *bed = *state;
	struct container *container = run(bed, "still", &config);
	int64_t next_ns;

	alone_write("/sys/fs/cgroup/freezer/fairlead/still/freezer.state", "");
	bed_until(bed, process_find("1234", "") > 0);
	assert_int_equal(container_pause(container, true), 0);
	next_ns = health(container)->next_ns;
	bed_until(bed, health(container)->next_ns > next_ns + 2 * SOON);
	assert_int_equal(health(container)->log_count, 0);
	assert_int_equal(health(container)->state, HEALTH_STARTING);
	assert_int_equal(container_pause(container, false), 0);
	unlink("/sys/fs/cgroup/freezer/fairlead/still/freezer.state");
	assert_string_equal(bed->heard, "still started, ");
	/* The check dies with its container; either end may be heard of first. */
	bed_remove(bed, container);
	assert_string_equal(strstr(bed->heard, "still exited"), "still exited, ");
}

static void the_next_agent_goes_on_checking(void **state)
{
	static const char *const test[] = {"CMD", "true", NULL};
	const struct container_health config = {.test = test, .interval_ns = SOON};
	struct bed *bed = *state;
	struct container *container = run(bed, "kept", &config);

	bed_until(bed, health(container)->state == HEALTH_HEALTHY);
	bed_reopen(bed);
	container = runtime_find(bed->runtime, "kept");
	assert_int_equal(health(container)->state, HEALTH_STARTING);
	bed_until(bed, health(container)->state == HEALTH_HEALTHY);
	assert_string_equal(bed->heard, "kept health, ");
	bed_remove(bed, container);
}

static void none_before_it_is_time_or_without_a_check(void **state)
{
	static const char *const test[] = {"CMD", "true", NULL};
	const struct container_health configs[] = {
	    {.interval_ns = SOON},
	    {.test = test, .interval_ns = 3600 * NS_PER_S, .start_interval_ns = SOON}};
	struct bed *bed = *state;

	for (int i = 0; i < 2; i++) {
		struct container *container = run(bed, "plain", &configs[i]);

		assert_int_equal(health(container)->state, i ? HEALTH_STARTING : HEALTH_NONE);
		assert_int_equal(bed_end(bed, bed_run(bed, "meanwhile", "exit 0")), 0);
		assert_int_equal(health(container)->log_count, 0);
		assert_int_equal(runtime_counters(bed->runtime)->health_checks, 0);
		bed_remove(bed, container);
		bed_remove(bed, runtime_find(bed->runtime, "meanwhile"));
		bed_reopen(bed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(one_that_takes_too_long_is_ended),
	    cmocka_unit_test(none_while_it_stands_still),
	    cmocka_unit_test(the_next_agent_goes_on_checking),
	    cmocka_unit_test(it_follows_what_the_command_says),
	    cmocka_unit_test(none_before_it_is_time_or_without_a_check),
	};

	alone_enter();
	return cmocka_run_group_tests_name("runtime_probe", tests, bed_set_up, bed_tear_down);
}
