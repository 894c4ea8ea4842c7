/* SPDX-License-Identifier: BSD-2-Clause */
/* A program's copy in memory that runs, and that nobody can change. */
#include "agent/container/sealed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "tests/unit/alone.h"

static void it_runs_and_stays_as_it_is(void **state)
{
	AUTO_FD int fd = sealed_copy("/usr/bin/dash");
	char command[64];

	(void)state;
	assert_true(fd >= 0);
	assert_int_equal(fcntl(fd, F_GETFD), FD_CLOEXEC);
	/* crun and runc make another copy where one of these is missing. */
	assert_int_equal(fcntl(fd, F_GET_SEALS),
			 F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE);
	snprintf(command, sizeof(command), "/proc/%d/fd/%d -c 'exit 3'", getpid(), fd);
	assert_int_equal(WEXITSTATUS(system(command)), 3);
	snprintf(command, sizeof(command), "cmp -s /proc/%d/fd/%d /usr/bin/dash", getpid(), fd);
	assert_int_equal(system(command), 0);
}

static void what_is_no_program(void **state)
{
	(void)state;
	assert_int_equal(sealed_copy("/tmp/absent"), -ENOENT);
	alone_write("/tmp/script", "#!/bin/sh\n");
	assert_int_equal(sealed_copy("/tmp/script"), -ENOEXEC);
	alone_write("/tmp/empty", "");
	assert_int_equal(sealed_copy("/tmp/empty"), -ENOEXEC);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(it_runs_and_stays_as_it_is),
					   cmocka_unit_test(what_is_no_program)};

	alone_enter();
	return cmocka_run_group_tests_name("sealed", tests, NULL, NULL);
}
