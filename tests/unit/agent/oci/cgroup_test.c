/* SPDX-License-Identifier: BSD-2-Clause */
/* Control groups as files, which are a kernel's only by their names here: what is read of them and written to them. */
#include "agent/oci/cgroup.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/alone.h"

#define GROUPS     "/sys/fs/cgroup"
#define EVERYTHING "rm -rf " GROUPS "/*"

static int clean(void **state)
{
	(void)state;
	return system(EVERYTHING);
}

static void killed_for_want_of_memory(void **state)
{
	(void)state;
	assert_int_equal(cgroup_oom_kills(CGROUP_V2, "/f/a"), -1);
	alone_write(GROUPS "/f/a/memory.events", "low 0\nhigh 1\nmax 2\noom 3\noom_kill 4\n");
	assert_int_equal(cgroup_oom_kills(CGROUP_V2, "/f/a"), 4);
	assert_int_equal(cgroup_oom_kills(CGROUP_V1, "/f/a"), -1);
	alone_write(GROUPS "/memory/f/a/memory.oom_control",
		    "oom_kill_disable 0\nunder_oom 0\noom_kill 5\n");
	assert_int_equal(cgroup_oom_kills(CGROUP_V1, "/f/a"), 5);
	alone_write(GROUPS "/f/a/memory.events", "low 0\n"); /* nobody counts */
	assert_int_equal(cgroup_oom_kills(CGROUP_V2, "/f/a"), -1);
}

static void standing_still(void **state)
{
	static const struct {
		enum cgroup_kind kind;
		const char *file, *frozen, *thawed;
	} cases[] = {{CGROUP_V2, GROUPS "/a/cgroup.freeze", "1", "0"},
		     {CGROUP_V1, GROUPS "/freezer/a/freezer.state", "FROZEN", "THAWED"}};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(cgroup_freeze(cases[i].kind, "/a", true), -ENOENT);
		assert_false(cgroup_is_frozen(cases[i].kind, "/a"));
		alone_write(cases[i].file, "");
		assert_int_equal(cgroup_freeze(cases[i].kind, "/a", true), 0);
		assert_string_equal(alone_read(cases[i].file), cases[i].frozen);
		assert_true(cgroup_is_frozen(cases[i].kind, "/a"));
		alone_write(cases[i].file, "");
		assert_int_equal(cgroup_freeze(cases[i].kind, "/a", false), 0);
		assert_string_equal(alone_read(cases[i].file), cases[i].thawed);
		assert_false(cgroup_is_frozen(cases[i].kind, "/a"));
	}
	alone_write(GROUPS "/freezer/a/freezer.state", "FREEZING\n"); /* some go on yet */
	assert_true(cgroup_is_frozen(CGROUP_V1, "/a"));
}

static void swap(void **state)
{
	(void)state;
	assert_int_equal(cgroup_kind_of_host(), CGROUP_V1);
	assert_false(cgroup_limits_swap(CGROUP_V1));
	alone_write(GROUPS "/memory/memory.memsw.limit_in_bytes", "1\n");
	assert_true(cgroup_limits_swap(CGROUP_V1));
}

static pid_t sleeper(void)
{
	const pid_t child = fork();

	if (!child) {
		pause();
		_exit(0);
	}
	return child;
}

static void assert_killed(pid_t child)
{
	int status;

	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

static void who_is_in_it(void **state)
{
	pid_t first = sleeper(), second = sleeper();
	char text[64];

	(void)state;
	snprintf(text, sizeof(text), "0\n%d\n%d\n", first, second); /* 0: not ours to see */
	alone_write(GROUPS "/a/cgroup.procs", text);
	alone_write(GROUPS "/cpu/b/cgroup.procs", "");
	alone_write(GROUPS "/memory/b/cgroup.procs", text);
	assert_true(cgroup_holds(CGROUP_V2, "/a", second));
	assert_false(cgroup_holds(CGROUP_V2, "/a", getpid()));
	assert_false(cgroup_holds(CGROUP_V2, "/b", second));
	assert_true(cgroup_holds(CGROUP_V1, "/b", first));  /* by any controller */
	assert_false(cgroup_holds(CGROUP_V2, "/", second)); /* never the host's own */
	assert_false(cgroup_holds(CGROUP_V2, "a", second));
	cgroup_end(CGROUP_V2, "/a");
	assert_killed(first);
	assert_killed(second);
}

static void removed(void **state)
{
	(void)state;
	assert_int_equal(
	    system("mkdir -p " GROUPS "/a " GROUPS "/cpu/b " GROUPS "/memory/b " GROUPS "/full/x"),
	    0);
	assert_int_equal(cgroup_remove(CGROUP_V2, "/a"), 0);
	assert_int_equal(access(GROUPS "/a", F_OK), -1);
	assert_int_equal(cgroup_remove(CGROUP_V2, "/a"), 0);
	assert_int_equal(cgroup_remove(CGROUP_V1, "/b"), 0);
	assert_int_equal(access(GROUPS "/cpu/b", F_OK), -1);
	assert_int_equal(access(GROUPS "/memory/b", F_OK), -1);
	assert_int_equal(cgroup_remove(CGROUP_V2, "/full"), -ENOTEMPTY);
	assert_int_equal(cgroup_remove(CGROUP_V2, "/"), -EINVAL);
	assert_int_equal(cgroup_remove(CGROUP_V2, ""), -EINVAL);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_teardown(name, clean)
	const struct CMUnitTest tests[] = {
	    CASE(killed_for_want_of_memory),
	    CASE(standing_still),
	    CASE(swap),
	    CASE(who_is_in_it),
	    CASE(removed),
	};

	alone_enter();
	return cmocka_run_group_tests_name("cgroup", tests, NULL, NULL);
}
