/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include <signal.h>
#include <sys/wait.h>

#include <sys/prctl.h>

#include "agent/container/process.h"
#include "tests/unit/alone.h"

static void test_found_again(void **state)
{
	const pid_t child = fork();
	struct process_id id, other;
	int fd;

	(void)state;
	if (!child) {
		pause();
		_exit(0);
	}
	assert_int_equal(process_identify(child, &id), 0);
	fd = process_open(&id);
	assert_true(fd >= 0);
	/* Another process with the same PID; the same PID in another boot. */
	other = id;
	other.start_ticks++;
	assert_int_equal(process_open(&other), -ESRCH);
	other = id;
	other.boot_id[0] ^= 1;
	assert_int_equal(process_open(&other), -ESRCH);
	assert_int_equal(process_signal(fd, SIGTERM), 0);
	assert_int_equal(waitpid(child, NULL, 0), child);
	assert_int_equal(process_signal(fd, SIGTERM), -ESRCH);
	assert_int_equal(process_open(&id), -ESRCH);
	assert_int_equal(process_identify(child, &id), -ESRCH);
	close(fd);
}

/* It may hold anything, as far as the kernel is concerned. */
static void test_a_name_is_no_field(void **state)
{
	struct process_id before, after;

	(void)state;
	assert_int_equal(process_identify(getpid(), &before), 0);
	assert_true(before.start_ticks > 0);
	assert_int_equal(prctl(PR_SET_NAME, "a) R 1 (2) 3"), 0);
	assert_int_equal(process_identify(getpid(), &after), 0);
	assert_int_equal(after.start_ticks, before.start_ticks);
	assert_int_equal(strlen(after.boot_id), 36);
}

static void test_found_by_arguments(void **state)
{
	const pid_t child = fork();

	(void)state;
	if (!child) {
		execlp("sleep", "sleep", "1234", "1", NULL);
		_exit(1);
	}
	while (!process_find("1234", "1"))
		usleep(1000);
	assert_int_equal(process_find("1234", "1"), child);
	assert_int_equal(process_find("1234", "2"), 0);
	assert_int_equal(process_find("123", "1"), 0);
	assert_int_equal(process_find("1", "1234"), 0);
	assert_int_equal(process_find("sleep", "1234"), 0);
	assert_int_equal(kill(child, SIGKILL), 0);
	assert_int_equal(waitpid(child, NULL, 0), child);
	assert_int_equal(process_find("1234", "1"), 0);
}

/* Whatever session they are in, and whoever their parents were. */
static void test_ended_with_all_descendants(void **state)
{
	const pid_t other = fork();
	pid_t child;

	(void)state;
	if (!other) {
		execlp("sleep", "sleep", "4321", NULL);
		_exit(1);
	}
	child = fork();
	if (!child) {
		prctl(PR_SET_CHILD_SUBREAPER, 1);
		execlp("sh", "sh", "-c",
		       "sleep 1 1001 & (setsid sleep 1 1002 &) ; sh -c 'sh -c \"sleep 1 1003; "
		       "true\"; true' & wait; wait",
		       NULL);
		_exit(1);
	}
	while (!process_find("1", "1001") || !process_find("1", "1002") ||
	       !process_find("1", "1003") || !process_find("4321", ""))
		usleep(1000);
	process_end_all(child);
	assert_int_equal(waitpid(child, NULL, 0), child);
	for (int i = 1; i <= 3; i++) {
		char number[16];

		snprintf(number, sizeof(number), "100%d", i);
		while (process_find("1", number)) /* the kernel takes its time */
			usleep(1000);
	}
	process_end_all(0);
	assert_int_equal(process_find("4321", ""), other);
	assert_int_equal(kill(other, SIGKILL), 0);
	assert_int_equal(waitpid(other, NULL, 0), other);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_found_again),
					   cmocka_unit_test(test_a_name_is_no_field),
					   cmocka_unit_test(test_found_by_arguments),
					   cmocka_unit_test(test_ended_with_all_descendants)};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
