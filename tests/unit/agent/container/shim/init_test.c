/* SPDX-License-Identifier: BSD-2-Clause */
/* fairlead-init, the first process of a container that asked for one. Its argument is the program. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/alone.h"

static const char *program;

static pid_t begin(const char *const *words)
{
	const char *all[8] = {"init"};
	const pid_t pid = fork();

	for (int i = 0; words[i]; i++)
		all[1 + i] = words[i];
	if (pid)
		return pid;
	prctl(PR_SET_CHILD_SUBREAPER, 1); /* as the first process of a container has it */
	execv(program, (char **)all);
	_exit(99);
}

static int end(pid_t pid)
{
	int status;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void it_ends_as_the_program_does(void **state)
{
	static const struct {
		const char *words[5];
		int code;
	} cases[] = {
	    {{"--", "sh", "-c", "exit 3"}, 3},
	    {{"sh", "-c", "exit 4"}, 4},
	    {{"--", "sh", "-c", "kill -9 $$"}, 137},
	    {{"--", "/absent"}, 127},
	    {{"--", "/etc/passwd"}, 126},
	    {{"--"}, 2},
	    {{NULL}, 2},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const int code = end(begin(cases[i].words));

		if (code != cases[i].code)
			fail_msg("case %zu: %d", i, code);
	}
}

static void it_hands_signals_on(void **state)
{
	static const char *const words[] = {"--", "sh", "-c",
					    "trap 'echo usr > /tmp/heard' USR1; trap 'exit 5' "
					    "TERM; echo > /tmp/ready; while :; do sleep 0.01; done",
					    NULL};
	const pid_t pid = begin(words);

	(void)state;
	while (!*alone_read("/tmp/ready"))
		usleep(1000);
	assert_int_equal(kill(pid, SIGUSR1), 0);
	while (!*alone_read("/tmp/heard"))
		usleep(1000);
	assert_int_equal(kill(pid, SIGTERM), 0);
	assert_int_equal(end(pid), 5);
}

/* Those that lost their parents leave no zombies, and their ends are not the container's. */
static void it_reaps_strangers(void **state)
{
	static const char *const words[] = {
	    "--", "sh", "-c",
	    "sh -c '(echo $PPID > /dev/null; exec sh -c \"echo \\$\\$ > /tmp/orphan; exit 9\") &'; "
	    "until [ -s /tmp/orphan ]; do :; done; while [ -e /proc/$(cat /tmp/orphan) ]; do sleep "
	    "0.01; done; exit 6",
	    NULL};

	(void)state;
	assert_int_equal(end(begin(words)), 6);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_ends_as_the_program_does),
	    cmocka_unit_test(it_hands_signals_on),
	    cmocka_unit_test(it_reaps_strangers),
	};

	if (argc != 2)
		return 2;
	program = argv[1];
	alone_enter();
	return cmocka_run_group_tests_name("init", tests, NULL, NULL);
}
