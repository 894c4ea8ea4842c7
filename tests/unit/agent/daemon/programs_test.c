/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/programs.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[] = "/tmp/programs-XXXXXX";

/* The path is good until the next call. */
static const char *make(const char *name, int mode)
{
	static char path[64];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	close(open(path, O_WRONLY | O_CREAT, mode));
	return path;
}

static int set_up(void **state)
{
	(void)state;
	return mkdtemp(folder) ? 0 : -1;
}

static int tear_down(void **state)
{
	(void)state;
	unlink(make("tool", 0700));
	unlink(make("text", 0600));
	return rmdir(folder);
}

static void found(const char *path, const char *name, const char *wanted)
{
	char *at;

	if (path)
		setenv("PATH", path, 1);
	else
		unsetenv("PATH");
	at = programs_find(name);
	if (wanted)
		assert_string_equal(at, wanted);
	else
		assert_null(at);
	free(at);
}

static void programs_are_found_as_a_shell_does(void **state)
{
	char path[160], tool[64];

	(void)state;
	strcpy(tool, make("tool", 0700));
	make("text", 0600);
	snprintf(path, sizeof(path), "/no/such:%s:/bin", folder);
	found(path, "tool", tool);
	found(path, "text", NULL); /* nobody may run it */
	found(path, "nosuch-tool", NULL);
	found(folder, "tool", tool);
	found("/no/such", "tool", NULL);
	found("", "tool", NULL);
	found("/no/such", "/some/where", "/some/where"); /* it was said where */
	found(NULL, "sh", access("/usr/bin/sh", X_OK) ? "/bin/sh" : "/usr/bin/sh");
}

/* Beside the test itself, as in a container that holds them all in one folder. */
static void helpers_are_beside_the_daemon(void **state)
{
	char self[4096], *at;
	const ssize_t length = readlink("/proc/self/exe", self, sizeof(self) - 1);

	(void)state;
	assert_true(length > 0);
	self[length] = 0;
	at = programs_find_helper(strrchr(self, '/') + 1);
	assert_non_null(at);
	assert_int_equal(access(at, X_OK), 0);
	assert_string_equal(strrchr(at, '/'), strrchr(self, '/'));
	free(at);
	assert_null(programs_find_helper("nosuch-helper"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(programs_are_found_as_a_shell_does),
	    cmocka_unit_test(helpers_are_beside_the_daemon),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
