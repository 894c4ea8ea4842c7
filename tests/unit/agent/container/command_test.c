/* SPDX-License-Identifier: BSD-2-Clause */
/* Programs that are run to their end beside the loop (command.h), and how they are begun (child.h). */
#include "agent/container/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/container/process.h"
#include "tests/unit/alone.h"

struct bed {
	uv_loop_t loop;
	struct loop_queue queue;
	struct command command;
	unsigned int ended;
	int seen; /* by on_timeout */
};

static int set_up(void **state)
{
	struct bed *bed = calloc(1, sizeof(*bed));

	*state = bed;
	return !bed || uv_loop_init(&bed->loop) || loop_queue_open(&bed->queue, &bed->loop);
}

static int tear_down(void **state)
{
	struct bed *bed = *state;
	int rc;

	loop_queue_close(&bed->queue);
	uv_run(&bed->loop, UV_RUN_DEFAULT);
	rc = uv_loop_close(&bed->loop);
	free(bed);
	return rc; /* no handle is left open */
}

static void ended(struct command *command)
{
	((struct bed *)command->arg)->ended++;
}

static void timed_out(struct command *command)
{
	((struct bed *)command->arg)->seen = kill(command->child.pid, 0);
}

static void begin(struct bed *bed, const char *const *words, uint64_t timeout_ms)
{
	bed->command = (struct command){.on_end = ended, .on_timeout = timed_out, .arg = bed};
	bed->ended = 0;
	bed->seen = -1;
	assert_int_equal(command_run(&bed->command, &bed->queue, &bed->loop, words, timeout_ms), 0);
	assert_int_equal(bed->ended, 0);
}

static int run(struct bed *bed, const char *script, uint64_t timeout_ms)
{
	const char *const words[] = {"sh", "-c", script, NULL};

	begin(bed, words, timeout_ms);
	while (!bed->ended)
		uv_run(&bed->loop, UV_RUN_ONCE);
	assert_int_equal(bed->ended, 1);
	return bed->command.exit_code;
}

static void what_it_says_and_how_it_ends(void **state)
{
	struct bed *bed = *state;

	assert_int_equal(run(bed, "echo out; echo err >&2; exit 3", 0), 3);
	assert_string_equal(bed->command.output, "out\nerr\n");
	assert_false(bed->command.timed_out);
	assert_int_equal(run(bed, "kill -9 $$", 60000), 128 + SIGKILL);
	assert_string_equal(bed->command.output, "");
	/* It reads nothing of ours. */
	assert_int_equal(run(bed, "cat; readlink /proc/self/fd/0", 60000), 0);
	assert_string_equal(bed->command.output, "/dev/null\n");
}

static void of_much_the_beginning(void **state)
{
	struct bed *bed = *state;

	assert_int_equal(run(bed, "head -c 100000 /dev/zero | tr '\\0' x; exit 4", 0), 4);
	assert_int_equal(bed->command.length, COMMAND_OUTPUT_MAX);
	assert_int_equal(strlen(bed->command.output), COMMAND_OUTPUT_MAX);
}

static void one_that_takes_too_long(void **state)
{
	struct bed *bed = *state;

	assert_int_equal(run(bed, "echo begun; exec sleep 1234", 300), -1);
	assert_true(bed->command.timed_out);
	assert_int_equal(bed->seen, 0); /* it lived when on_timeout came */
	assert_string_equal(bed->command.output, "begun\n");
	assert_int_equal(process_find("1234", ""), 0);
}

static void what_cannot_be_run(void **state)
{
	static const char *const absent[] = {"/absent", NULL};
	struct bed *bed = *state;

	begin(bed, absent, 1);
	while (!bed->ended)
		uv_run(&bed->loop, UV_RUN_ONCE);
	assert_int_equal(bed->command.exit_code, 127);
	assert_string_equal(bed->command.output, "/absent: no such file or directory");
}

/* Others may hold its output open. */
static void its_children_are_not_waited_for(void **state)
{
	struct bed *bed = *state;

	assert_int_equal(run(bed, "sleep 1234 & echo $!; exit 5", 0), 5);
	assert_int_equal(kill(atoi(bed->command.output), SIGKILL), 0);
}

static void one_that_is_killed(void **state)
{
	static const char *const words[] = {"sleep", "1234", NULL};
	struct bed *bed = *state;

	begin(bed, words, 0);
	command_kill(&bed->command);
	while (!bed->ended)
		uv_run(&bed->loop, UV_RUN_ONCE);
	assert_int_equal(bed->command.exit_code, 128 + SIGKILL);
	assert_false(bed->command.timed_out);
}

/* -- child.h ---------------------------------------------------------------------------------- */
static void exited(struct child *child, int exit_code)
{
	*(int *)child->poll.data = exit_code;
}

static void closed(struct child *child)
{
	*(int *)child->poll.data = -2;
}

/* Descriptors by their place, and no others; signals as they are by default. */
static void a_child_has_what_it_is_given_alone(void **state)
{
	static const char *const words[] = {
	    "sh", "-c",
	    "exec >&4; ls /proc/$$/fd; readlink /proc/$$/fd/2; "
	    "while read -r line; do echo \"$line\"; done </proc/$$/status; "
	    "cut -d' ' -f6 /proc/$$/stat >&3; exit 7",
	    NULL};
	struct bed *bed = *state;
	int out = open("/tmp/out", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int session = open("/tmp/session", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	const int fds[] = {-1, -1, -1, session, out};
	struct child child = {.on_exit = exited};
	const char *text;
	int code = -1;
	sigset_t some;

	sigemptyset(&some);
	sigaddset(&some, SIGTERM);
	sigprocmask(SIG_BLOCK, &some, NULL);
	signal(SIGPIPE, SIG_IGN);
	for (int own = 0; own < 2; own++) {
		char wanted[32];

		code = -1;
		assert_int_equal(
		    child_spawn(&child, &bed->loop,
				&(struct child_options){
				    .words = words, .fds = fds, .fd_count = 5, .own_session = own}),
		    0);
		child.poll.data = &code;
		while (code == -1)
			uv_run(&bed->loop, UV_RUN_ONCE);
		assert_int_equal(code, 7);
		assert_int_equal(waitpid(child.pid, NULL, 0), -1); /* it is reaped */
		snprintf(wanted, sizeof(wanted), "%d\n", own ? child.pid : getsid(0));
		assert_non_null(strstr(alone_read("/tmp/session"), wanted));
		child_close(&child, closed);
		while (code != -2)
			uv_run(&bed->loop, UV_RUN_ONCE);
	}
	sigprocmask(SIG_UNBLOCK, &some, NULL);
	signal(SIGPIPE, SIG_DFL);
	text = alone_read("/tmp/out");
	assert_memory_equal(text, "0\n1\n2\n3\n4\n/dev/null\n", 20);
	assert_non_null(strstr(text, "SigBlk:\t0000000000000000\n"));
	assert_int_equal(strtoull(strstr(text, "SigIgn:") + 7, NULL, 16) & 1 << (SIGPIPE - 1), 0);
	close(out);
	close(session);
}

static void descriptors_may_change_places(void **state)
{
	static const char *const words[] = {"sh", "-c", "echo out; echo err >&2", NULL};
	static const int fds[] = {-1, STDERR_FILENO, STDOUT_FILENO};
	struct bed *bed = *state;
	struct child child = {.on_exit = exited};
	const int kept[] = {dup(STDOUT_FILENO), dup(STDERR_FILENO)};
	const int one = open("/tmp/one", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	const int two = open("/tmp/two", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	int code = -1, rc;

	fflush(stdout);
	dup2(one, STDOUT_FILENO);
	dup2(two, STDERR_FILENO);
	rc = child_spawn(&child, &bed->loop,
			 &(struct child_options){.words = words, .fds = fds, .fd_count = 3});
	dup2(kept[0], STDOUT_FILENO);
	dup2(kept[1], STDERR_FILENO);
	assert_int_equal(rc, 0);
	child.poll.data = &code;
	while (code == -1)
		uv_run(&bed->loop, UV_RUN_ONCE);
	child_close(&child, closed);
	while (code != -2)
		uv_run(&bed->loop, UV_RUN_ONCE);
	assert_string_equal(alone_read("/tmp/one"), "err\n");
	assert_string_equal(alone_read("/tmp/two"), "out\n");
	close(kept[0]);
	close(kept[1]);
	close(one);
	close(two);
}

static void eight_descriptors_are_the_most(void **state)
{
	static const char *const words[] = {"sh", "-c", "exec 3>/dev/null; [ -e /proc/$$/fd/7 ]",
					    NULL};
	static const int fds[9] = {-1, -1, -1, -1, -1, -1, -1, -1, -1};
	struct bed *bed = *state;
	struct child child = {.on_exit = exited};
	int code = -1;

	assert_int_equal(
	    child_spawn(&child, &bed->loop,
			&(struct child_options){.words = words, .fds = fds, .fd_count = 9}),
	    -EINVAL);
	assert_int_equal(
	    child_spawn(&child, &bed->loop,
			&(struct child_options){.words = words, .fds = fds, .fd_count = 8}),
	    0);
	child.poll.data = &code;
	while (code == -1)
		uv_run(&bed->loop, UV_RUN_ONCE);
	assert_int_equal(code, 0);
	child_close(&child, closed);
	while (code != -2)
		uv_run(&bed->loop, UV_RUN_ONCE);
}

static void a_child_that_cannot_be(void **state)
{
	static const char *const absent[] = {"/absent", NULL}, *const yes[] = {"true", NULL};
	static const int many[9] = {-1, -1, -1, -1, -1, -1, -1, -1, -1}, closed_fd[] = {1000};
	struct bed *bed = *state;
	struct child child;

	assert_int_equal(child_spawn(&child, &bed->loop, &(struct child_options){.words = absent}),
			 -ENOENT);
	assert_int_equal(
	    child_spawn(&child, &bed->loop,
			&(struct child_options){.words = yes, .fds = many, .fd_count = 9}),
	    -EINVAL);
	assert_int_equal(
	    child_spawn(&child, &bed->loop,
			&(struct child_options){.words = yes, .fds = closed_fd, .fd_count = 1}),
	    -EBADF);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(what_it_says_and_how_it_ends),
	    CASE(of_much_the_beginning),
	    CASE(one_that_takes_too_long),
	    CASE(what_cannot_be_run),
	    CASE(its_children_are_not_waited_for),
	    CASE(one_that_is_killed),
	    CASE(a_child_has_what_it_is_given_alone),
	    CASE(descriptors_may_change_places),
	    CASE(eight_descriptors_are_the_most),
	    CASE(a_child_that_cannot_be),
	};

	alone_enter();
	return cmocka_run_group_tests_name("command", tests, NULL, NULL);
}
