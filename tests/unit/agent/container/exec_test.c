/* SPDX-License-Identifier: BSD-2-Clause */
/* docker exec: commands in a container that runs. */
#include "agent/container/exec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/container/process.h"
#include "tests/unit/agent/container/bed.h"

enum { MUCH = 1 << 20 };

struct client {
	struct container_exec *exec;
	char out[4096], err[256]; /* the beginnings */
	size_t heard;             /* bytes */
	bool drained, ended;
	int exit_code;
	char error[512]; /* "": it started */
};

static void said(void *arg, enum log_stream stream, const char *bytes, size_t length)
{
	struct client *client = arg;
	char *text = stream == LOG_STDERR ? client->err : client->out;
	const size_t used = strlen(text),
		     room = (stream == LOG_STDERR ? sizeof(client->err) : sizeof(client->out)) - 1 -
			    used;

	assert_in_range(length, 1, EXEC_BLOCK);
	assert_false(client->ended);
	memcpy(text + used, bytes, length < room ? length : room);
	client->heard += length;
}

static void drained(void *arg)
{
	((struct client *)arg)->drained = true;
}

static void ended(void *arg, int exit_code, const char *error)
{
	struct client *client = arg;

	assert_false(client->ended);
	client->ended = true;
	client->exit_code = exit_code;
	snprintf(client->error, sizeof(client->error), "%s", error ? error : "");
}

static struct container *container_of(struct bed *bed)
{
	return runtime_find(bed->runtime, "host");
}

static int set_up(void **state)
{
	const int rc = bed_set_up(state);

	if (!rc)
		bed_run(*state, "host", "while :; do sleep 0.01; done");
	return rc;
}

static int tear_down(void **state)
{
	bed_remove(*state, container_of(*state));
	return bed_tear_down(state);
}

static void begin(struct bed *bed, struct client *client, const struct exec_options *options)
{
	const struct exec_events events = {said, drained, ended, client};
	struct error error = {0};

	*client = (struct client){0};
	if (container_exec_start(container_of(bed), options, &events, &client->exec, &error) < 0)
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
}

static void begin_script(struct bed *bed, struct client *client, const char *script, bool input,
			 bool tty)
{
	const char *const args[] = {"sh", "-c", script, NULL};

	begin(bed, client, &(struct exec_options){.args = args, .input = input, .tty = tty});
}

/* Its files go with it. */
static void end(struct bed *bed, struct client *client)
{
	DIR *dir = opendir(BED_FOLDER "/run/exec");
	const struct dirent *entry;
	bool empty;

	bed_until(bed, client->ended);
	container_exec_close(client->exec);
	assert_non_null(dir);
	bed_wait_begins(bed);
	do {
		bed_turn(bed, "no files of the command");
		rewinddir(dir);
		for (empty = true; (entry = readdir(dir));)
			empty &= entry->d_name[0] == '.';
	} while (!empty);
	closedir(dir);
}

static void it_says_and_ends_as_the_command_does(void **state)
{
	struct bed *bed = *state;
	struct client client;

	begin_script(bed, &client, "echo out; echo err >&2; echo > /dev/stdout; exit 3", false,
		     false);
	end(bed, &client);
	assert_string_equal(client.out, "out\n\n");
	assert_string_equal(client.err, "err\n");
	assert_int_equal(client.exit_code, 3);
	assert_string_equal(client.error, "");
}

static void what_does_not_start(void **state)
{
	static const char *const absent[] = {"absent", NULL}, *const refused[] = {"/etc/passwd",
										  NULL};
	struct bed *bed = *state;
	struct client client;

	begin(bed, &client, &(struct exec_options){.args = absent});
	end(bed, &client);
	assert_int_equal(client.exit_code, 126);
	assert_string_equal(
	    client.error,
	    "OCI runtime exec failed: exec failed: unable to start container process: exec: "
	    "\"absent\": executable file not found in $PATH: unknown");
	begin(bed, &client, &(struct exec_options){.args = refused});
	end(bed, &client);
	assert_int_equal(client.exit_code, 126);
	assert_non_null(strstr(client.error, "ermission denied"));
}

static void what_is_refused_at_once(void **state)
{
	static const char *const yes[] = {"true", NULL};
	static const struct {
		struct exec_options options;
		int rc;
	} cases[] = {{{.args = NULL}, -EINVAL}, {{.args = yes, .user = "nobody"}, -ENOENT}};
	const struct exec_events events = {said, drained, ended, NULL};
	struct bed *bed = *state;
	struct container *over = bed_run(bed, "over", "true");
	struct container_exec *exec;
	struct error error;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		error.message[0] = '\0';
		assert_int_equal(container_exec_start(container_of(bed), &cases[i].options, &events,
						      &exec, &error),
				 cases[i].rc);
		assert_true(*error.message);
	}
	bed_end(bed, over);
	assert_int_equal(
	    container_exec_start(over, &(struct exec_options){.args = yes}, &events, &exec, &error),
	    -ESRCH);
	assert_string_equal(error.message, "Container over is not running");
	bed_remove(bed, over);
}

static void what_is_typed(void **state)
{
	static char much[MUCH];
	struct bed *bed = *state;
	struct client client;

	begin_script(bed, &client, "read x; echo \"<$x>\"; wc -c", true, false);
	assert_int_equal(container_exec_write(client.exec, "word\n", 5), 0);
	bed_until(bed, *client.out);
	assert_string_equal(client.out, "<word>\n");
	assert_int_equal(container_exec_write(client.exec, much, MUCH), -ENOBUFS);
	assert_false(client.drained);
	bed_until(bed, client.drained);
	container_exec_end_input(client.exec);
	bed_until(bed, client.ended);
	assert_string_equal(client.out, "<word>\n1048576\n");
	assert_int_equal(container_exec_write(client.exec, "x", 1), -EPIPE);
	end(bed, &client);
	/* Without input it reads the end at once. */
	begin_script(bed, &client, "wc -c", false, false);
	assert_int_equal(container_exec_write(client.exec, "x", 1), -EPIPE);
	container_exec_end_input(client.exec);
	end(bed, &client);
	assert_string_equal(client.out, "0\n");
}

static void nothing_is_lost_while_nobody_listens(void **state)
{
	struct bed *bed = *state;
	struct client client;
	int pid;

	begin_script(bed, &client, "echo begin; read x; head -c 30000 /dev/zero; exit 3", true,
		     false);
	bed_until(bed, client.heard && (pid = container_exec_pid(client.exec)) > 0);
	container_exec_pause(client.exec, true);
	assert_int_equal(container_exec_write(client.exec, "\n", 1), 0);
	bed_until(bed, kill(pid, 0) < 0);
	/* Whatever else goes on. */
	bed_end(bed, bed_run(bed, "meanwhile", "sleep 0.3"));
	bed_remove(bed, runtime_find(bed->runtime, "meanwhile"));
	assert_int_equal(client.heard, 6);
	assert_false(client.ended);
	container_exec_pause(client.exec, false);
	end(bed, &client);
	assert_int_equal(client.heard, 6 + 30000);
	assert_int_equal(client.exit_code, 3);
}

/* A terminal gives 4,095 bytes at a time, also after its program has hung up. */
static void a_terminal_is_read_to_its_end(void **state)
{
	struct bed *bed = *state;
	struct client client;
	int pid;

	begin_script(bed, &client, "echo; read x; head -c 6000 /dev/zero", true, true);
	bed_until(bed, client.heard == 2 && (pid = container_exec_pid(client.exec)) > 0);
	container_exec_pause(client.exec, true);
	assert_int_equal(container_exec_write(client.exec, "\n", 1), 0);
	bed_until(bed, kill(pid, 0) < 0);
	container_exec_pause(client.exec, false);
	end(bed, &client);
	assert_int_equal(client.heard, 2 + 2 + 6000);
}

/* Timers come before reads: what waits is no silence. */
static void a_loop_that_stood_still_reads_on(void **state)
{
	struct bed *bed = *state;
	struct client client;
	int pid;

	begin_script(bed, &client, "echo; read x; echo last", true, false);
	bed_until(bed, client.heard && (pid = container_exec_pid(client.exec)) > 0);
	container_exec_pause(client.exec, true);
	assert_int_equal(container_exec_write(client.exec, "\n", 1), 0);
	bed_until(bed, kill(pid, 0) < 0);
	bed_end(bed, bed_run(bed, "meanwhile", "true")); /* crun has ended, too */
	bed_remove(bed, runtime_find(bed->runtime, "meanwhile"));
	container_exec_pause(client.exec, false);
	usleep(300000);
	end(bed, &client);
	assert_string_equal(client.out, "\nlast\n");
}

/* Who is left behind by the command may hold its output open. */
static void its_end_is_not_that_of_its_children(void **state)
{
	struct bed *bed = *state;
	struct client client;

	begin_script(bed, &client, "sleep 1234 & echo done", false, false);
	end(bed, &client);
	assert_string_equal(client.out, "done\n");
	assert_int_equal(client.exit_code, 0);
	assert_true(process_find("1234", "") > 0);
	assert_int_equal(kill(process_find("1234", ""), SIGKILL), 0);
}

static void a_terminal(void **state)
{
	struct bed *bed = *state;
	struct client client;

	begin_script(bed, &client,
		     "test -t 0 && echo $TERM; read x; stty size; read x; stty size; echo \"$x\" "
		     ">&2; exit 4",
		     false, true);
	container_exec_resize(client.exec, 33, 77);
	assert_int_equal(container_exec_write(client.exec, "ear", 3),
			 0); /* there is no terminal yet */
	assert_int_equal(container_exec_write(client.exec, "ly\n", 3), 0);
	bed_until(bed, strstr(client.out, "33 77\r\n"));
	assert_non_null(strstr(client.out, "early\r\n"));
	assert_non_null(strstr(client.out, "xterm\r\n"));
	container_exec_resize(client.exec, 44, 88);
	assert_int_equal(container_exec_write(client.exec, "late\n", 5), 0);
	end(bed, &client);
	assert_non_null(strstr(client.out, "44 88\r\nlate\r\n"));
	assert_string_equal(client.err, "");
	assert_int_equal(client.exit_code, 4);
}

static void too_much_before_there_is_a_terminal(void **state)
{
	static char much[256 << 10]; /* so much may wait */
	struct bed *bed = *state;
	struct client client;

	begin_script(bed, &client, "sleep 1234", false, true);
	assert_int_equal(container_exec_write(client.exec, much, sizeof(much)), 0);
	assert_int_equal(container_exec_write(client.exec, much, 1), -ENOBUFS);
	bed_until(bed, process_find("1234", "") > 0);
	/* Its terminal hangs up when the one goes who looked. */
	container_exec_close(client.exec);
	bed_until(bed, !process_find("1234", ""));
	assert_false(client.ended);
}

static void one_that_nobody_hears(void **state)
{
	static const char *const args[] = {"sh", "-c",
					   "echo lost; echo kept > /kept; exec sleep 1234", NULL};
	struct bed *bed = *state;
	struct client client;
	int pid;

	begin(bed, &client, &(struct exec_options){.args = args, .alone = true});
	bed_until(bed, (pid = container_exec_pid(client.exec)) > 0 && process_find("1234", "") > 0);
	assert_int_equal(pid, process_find("1234", ""));
	container_exec_close(client.exec);
	bed_reopen(bed);
	assert_int_equal(client.heard, 0);
	assert_string_equal(alone_read(BED_FOLDER "/tasks/host/merged/kept"), "kept\n");
	assert_int_equal(kill(pid, SIGKILL), 0); /* it outlived the agent */
}

/* A socket's address has room for a hundred bytes. */
static void a_run_folder_with_a_long_name(void **state)
{
	static const char *const yes[] = {"true", NULL};
	const struct exec_events events = {said, drained, ended, NULL};
	struct bed *bed = *state;
	const char *before = bed->options.run_folder;
	struct container_exec *exec;
	struct error error;
	char path[100] = "/tmp/";

	memset(path + 5, 'a', sizeof(path) - 6);
	bed->options.run_folder = path;
	bed_reopen(bed);
	assert_int_equal(container_exec_start(container_of(bed),
					      &(struct exec_options){.args = yes}, &events, &exec,
					      &error),
			 -ENAMETOOLONG);
	assert_memory_equal(error.message, path, strlen(path));
	bed->options.run_folder = before;
	bed_reopen(bed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_says_and_ends_as_the_command_does),
	    cmocka_unit_test(what_does_not_start),
	    cmocka_unit_test(what_is_refused_at_once),
	    cmocka_unit_test(what_is_typed),
	    cmocka_unit_test(nothing_is_lost_while_nobody_listens),
	    cmocka_unit_test(a_terminal_is_read_to_its_end),
	    cmocka_unit_test(a_loop_that_stood_still_reads_on),
	    cmocka_unit_test(its_end_is_not_that_of_its_children),
	    cmocka_unit_test(a_terminal),
	    cmocka_unit_test(too_much_before_there_is_a_terminal),
	    cmocka_unit_test(one_that_nobody_hears),
	    cmocka_unit_test(a_run_folder_with_a_long_name),
	};

	alone_enter();
	return cmocka_run_group_tests_name("exec", tests, set_up, tear_down);
}
