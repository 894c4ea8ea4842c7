/* SPDX-License-Identifier: BSD-2-Clause */
/* What an agent reads of what a monitor wrote. */
#include "agent/container/shim/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/alone.h"

#define BOOT "01234567-89ab-cdef-0123-456789abcdef"

static void one_that_runs(void **state)
{
	struct shim_running running;

	(void)state;
	assert_int_equal(shim_read_running("/tmp", &running), -ENOENT);
	alone_write("/tmp/" SHIM_RUNNING,
		    "{\"pid\":12,\"start_ticks\":345,\"boot_id\":\"" BOOT "\",\"monitor_pid\":67,"
		    "\"monitor_start_ticks\":89,\"started_ns\":1766000000000000001}\n");
	assert_int_equal(shim_read_running("/tmp", &running), 0);
	assert_int_equal(running.init.pid, 12);
	assert_int_equal(running.init.start_ticks, 345);
	assert_int_equal(running.monitor.pid, 67);
	assert_int_equal(running.monitor.start_ticks, 89);
	assert_string_equal(running.init.boot_id, BOOT);
	assert_string_equal(running.monitor.boot_id, BOOT);
	assert_int_equal(running.started_ns, 1766000000000000001);
}

static void one_that_has_ended(void **state)
{
	struct shim_exit ended;

	(void)state;
	assert_int_equal(shim_read_exit("/tmp", &ended), -ENOENT);
	for (int code = 0; code < 256; code += 255) {
		char text[128];

		snprintf(
		    text, sizeof(text),
		    "{\"exit_code\":%d,\"finished_ns\":1766000000000000001,\"log_lost_bytes\":7}\n",
		    code);
		alone_write("/tmp/" SHIM_EXIT, text);
		assert_int_equal(shim_read_exit("/tmp", &ended), 0);
		assert_int_equal(ended.exit_code, code);
		assert_int_equal(ended.finished_ns, 1766000000000000001);
		assert_int_equal(ended.log_lost_bytes, 7);
	}
}

static void what_is_damaged(void **state)
{
	static const char *const running[] = {
	    "",
	    "{",
	    "[]",
	    "{}",
	    "{\"pid\":1,\"monitor_pid\":1}",
	    "{\"pid\":1,\"monitor_pid\":1,\"boot_id\":\"" BOOT "0\"}",
	    "{\"pid\":0,\"monitor_pid\":1,\"boot_id\":\"" BOOT "\"}",
	    "{\"pid\":1,\"monitor_pid\":0,\"boot_id\":\"" BOOT "\"}",
	    "{\"pid\":1,\"boot_id\":\"" BOOT "\"}",
	    "{\"pid\":2147483648,\"monitor_pid\":1,\"boot_id\":\"" BOOT "\"}",
	    "{\"pid\":1,\"monitor_pid\":2147483648,\"boot_id\":\"" BOOT "\"}"};
	static const char *const ended[] = {
	    "", "{", "[]", "{}", "{\"exit_code\":-1}", "{\"exit_code\":256}"};
	struct shim_running made;
	struct shim_exit exit;

	(void)state;
	for (size_t i = 0; i < sizeof(running) / sizeof(running[0]); i++) {
		alone_write("/tmp/" SHIM_RUNNING, running[i]);
		if (shim_read_running("/tmp", &made) != -EINVAL)
			fail_msg("%s", running[i]);
	}
	for (size_t i = 0; i < sizeof(ended) / sizeof(ended[0]); i++) {
		alone_write("/tmp/" SHIM_EXIT, ended[i]);
		if (shim_read_exit("/tmp", &exit) != -EINVAL)
			fail_msg("%s", ended[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(one_that_runs),
					   cmocka_unit_test(one_that_has_ended),
					   cmocka_unit_test(what_is_damaged)};

	alone_enter();
	return cmocka_run_group_tests_name("shim_files", tests, NULL, NULL);
}
