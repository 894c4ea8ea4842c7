/* SPDX-License-Identifier: BSD-2-Clause */
/* fairlead-shim beside its container: what it gives it, what it writes down, and what it does not hear. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/container/shim/files.h"
#include "control/base/cleanup.h"
#include "tests/unit/agent/container/bed.h"

#define FOLDER BED_FOLDER "/tasks/watched"
#define LOG    FOLDER "/watched-json.log"

static struct container *run(struct bed *bed, struct container_options options, const char *script)
{
	const char *const args[] = {"sh", "-c", script, NULL};
	struct container *container;
	struct error error = {0};

	options.id = "watched";
	options.args = args;
	options.stop_grace_ns = -1;
	container = bed_create(bed, &options);
	if (bed_start(bed, container, &error))
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
	return container;
}

/* Nothing of the daemon's or the monitor's. */
static void what_a_container_begins_with(void **state)
{
	static const char *const signals[] = {"grep", "Sig", "/proc/self/status", NULL};
	struct bed *bed = *state;
	/* The last descriptor is that by which the shell reads the folder. */
	struct container *container =
	    run(bed, (struct container_options){0}, "echo /proc/$$/fd/*; umask; cat");
	const char *text;

	assert_int_equal(bed_end(bed, container), 0);
	text = bed_says(bed, container, LOG_STDOUT);
	assert_string_equal(text, "/proc/1/fd/0 /proc/1/fd/1 /proc/1/fd/2 /proc/1/fd/3\n0022\n");
	bed_remove(bed, container);
	container = bed_create(bed, &(struct container_options){.id = "watched", .args = signals});
	assert_int_equal(bed_start(bed, container, NULL), 0);
	assert_int_equal(bed_end(bed, container), 0);
	text = bed_says(bed, container, LOG_STDOUT);
	assert_non_null(strstr(text, "SigBlk:\t0000000000000000\n"));
	/* The C library keeps two above. */
	assert_int_equal(strtoull(strstr(text, "SigIgn:") + 7, NULL, 16) & 0x7fffffff, 0);
	bed_remove(bed, container);
}

static void its_log_has_bounds(void **state)
{
	const struct container_options options = {.log_size_bytes_max = 5000, .log_files_max = 3};
	struct bed *bed = *state;
	struct container *container =
	    run(bed, options, "i=0; while [ $i -lt 500 ]; do i=$((i+1)); echo line $i; done");
	struct stat stat_;
	const char *text;

	assert_int_equal(bed_end(bed, container), 0);
	for (int i = 0; i < 4; i++) {
		char path[128];

		snprintf(path, sizeof(path), i ? LOG ".%d" : LOG "%.0d", i);
		assert_int_equal(stat(path, &stat_), i < 3 ? 0 : -1);
		assert_true(i == 3 || stat_.st_size <= 5000);
	}
	text = bed_says(bed, container, LOG_STDOUT);
	for (int number = atoi(text + 5); number <= 500; number++) {
		assert_memory_equal(text, "line ", 5);
		assert_int_equal(atoi(text + 5), number);
		text = strchr(text, '\n') + 1;
	}
	assert_string_equal(text, "");
	bed_remove(bed, container);
}

static void each_line_has_what_was_asked_for(void **state)
{
	struct bed *bed = *state;
	struct container *container =
	    run(bed, (struct container_options){.name = "web.1", .log = {.tag = "{{.Name}}"}},
		"echo hello; printf last >&2");
	char text[512], *time;

	assert_int_equal(bed_end(bed, container), 0);
	snprintf(text, sizeof(text), "%s", alone_read(LOG));
	time = strstr(text, "\"time\":\"");
	assert_non_null(time);
	*time = '\0';
	assert_string_equal(
	    text, "{\"log\":\"hello\\n\",\"stream\":\"stdout\",\"attrs\":{\"tag\":\"web.1\"},");
	assert_string_equal(bed_says(bed, container, LOG_STDERR), "last");
	bed_remove(bed, container);
}

static void lines_are_sent_away(void **state)
{
	const struct container_log log = {
	    .driver = "syslog", .address = "udp://127.0.0.1:5514", .tag = "me"};
	struct sockaddr_in address = {
	    .sin_family = AF_INET, .sin_port = htons(5514), .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct bed *bed = *state;
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct container *container;
	char text[1024] = "";

	assert_int_equal(system("ip link set lo up"), 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	container = run(bed, (struct container_options){.log = log}, "echo hello");
	bed_until(bed, recv(fd, text, sizeof(text) - 1, 0) > 0);
	assert_non_null(strstr(text, "me"));
	assert_non_null(strstr(text, "hello"));
	bed_end(bed, container);
	assert_string_equal(bed_says(bed, container, LOG_STDOUT),
			    "hello\n"); /* the node has its own */
	bed_remove(bed, container);
}

static void only_its_container_ends_it(void **state)
{
	struct bed *bed = *state;
	struct container *container;
	struct shim_running running;

	alone_write("/sys/fs/cgroup/fairlead/monitors/cgroup.procs", "");
	container = run(bed, (struct container_options){0},
			"while [ ! -e /end ]; do sleep 0.01; done; echo said; exit 3");
	assert_int_equal(shim_read_running(FOLDER, &running), 0);
	for (int signal = 1; signal < 32; signal++) {
		if (signal != SIGKILL && signal != SIGSTOP)
			assert_int_equal(kill(running.monitor.pid, signal), 0);
	}
	alone_write(FOLDER "/merged/end", "");
	assert_int_equal(bed_end(bed, container), 3);
	assert_string_equal(bed_says(bed, container, LOG_STDOUT), "said\n");
	bed_until(bed, kill(running.monitor.pid, 0) < 0);
	assert_string_equal(alone_read("/sys/fs/cgroup/fairlead/monitors/cgroup.procs"),
			    "0"); /* it went there by itself */
	bed_remove(bed, container);
}

/* Somebody outside of the container may hold its output. What comes soon is taken. */
static void what_is_said_after_the_end(void **state)
{
	struct bed *bed = *state;
	struct container *container =
	    run(bed, (struct container_options){0}, "while :; do sleep 0.01; done");
	const int pid = container_view(container).pid;
	char path[32];
	int fd;

	snprintf(path, sizeof(path), "/proc/%d/fd/1", pid);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	assert_int_equal(kill(pid, SIGKILL), 0);
	bed_until(bed, kill(pid, 0) < 0);
	/* There is nobody to be told of anything. */
	assert_int_equal(container_kill(container, SIGTERM), -ESRCH);
	assert_int_equal(container_stop(container, 0, -1), 0);
	assert_false(container_view(container).stopping);
	for (int i = 0; i < 10; i++) {
		bed_until(bed, strlen(bed_says(bed, container, LOG_STDOUT)) == 5 * (size_t)i);
		assert_int_equal(write(fd, "late\n", 5), 5);
	}
	/* It is not waited for. */
	assert_int_equal(bed_end(bed, container), 128 + SIGKILL);
	assert_int_equal(strlen(bed_says(bed, container, LOG_STDOUT)), 50);
	close(fd);
	bed_remove(bed, container);
}

/* What crun leaves behind is the monitor's. */
static void it_reaps_all_but_its_container(void **state)
{
	struct bed *bed = *state;
	struct container *container =
	    run(bed, (struct container_options){0}, "while :; do sleep 0.01; done");
	struct shim_running running;
	char path[64], alone[16];

	assert_int_equal(shim_read_running(FOLDER, &running), 0);
	snprintf(path, sizeof(path), "/proc/%d/task/%d/children", running.monitor.pid,
		 running.monitor.pid);
	snprintf(alone, sizeof(alone), "%d ", running.init.pid);
	bed_until(bed, !strcmp(alone_read(path), alone));
	assert_int_equal(container_view(container).state, CONTAINER_RUNNING);
	bed_remove(bed, container);
}

static void a_crun_that_is_gone(void **state)
{
	struct bed *bed = *state;
	static const char *const args[] = {"true", NULL};
	struct container *container;
	struct error error = {0};

	bed_reopen_with(bed, "true");
	container = bed_create(bed, &(struct container_options){.id = "watched", .args = args});
	assert_int_equal(unlink(bed->options.crun), 0);
	assert_int_equal(bed_start(bed, container, &error), -EIO);
	assert_string_equal(error.message, "starting container failed: " BED_FOLDER
					   "/crun.sh: No such file or directory");
	assert_int_equal(container_view(container).exit_code, 127);
	bed_reopen_with(bed, NULL);
	bed_remove(bed, runtime_find(bed->runtime, "watched"));
}

/* Somebody calls where crun is to hand over the terminal, and has none. */
static void a_terminal_that_does_not_come(void **state)
{
	static const char *const args[] = {"true", NULL};
	struct bed *bed = *state;
	struct container *container;
	struct error error = {0};

	bed_reopen_with(bed, "case \" $* \" in *' run '*) "
			     "exec curl -s --max-time 10 --unix-socket tty.sock http://x/;; esac");
	container = bed_create(
	    bed, &(struct container_options){.id = "watched", .args = args, .tty = true});
	assert_int_equal(bed_start(bed, container, &error), -EIO);
	assert_string_equal(error.message,
			    "starting container failed: " BED_FOLDER "/crun.sh: Protocol error");
	/* The next agent knows it too, though crun has written nothing. */
	bed_reopen_with(bed, NULL);
	container = runtime_find(bed->runtime, "watched");
	bed_until(bed, container_view(container).state != CONTAINER_STARTING);
	assert_int_equal(container_view(container).state, CONTAINER_EXITED);
	assert_string_equal(container_view(container).error, error.message);
	bed_remove(bed, container);
}

static void it_is_started_by_the_daemon(void **state)
{
	struct bed *bed = *state;
	char command[256];

	snprintf(command, sizeof(command), "%s a b 2>/tmp/words", bed->options.shim);
	assert_int_equal(WEXITSTATUS(system(command)), 2);
	assert_string_equal(alone_read("/tmp/words"),
			    "fairlead-shim is started by fairleadd, one for each container\n");
}

/* The agent may start the container again as soon as it hears: here it cannot hear yet. */
static void its_lock_is_free_before_it_tells_of_a_failure(void **state)
{
	struct bed *bed = *state;
	const int lock = open("/tmp/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	const int next = open("/tmp/lock", O_RDWR | O_CLOEXEC);
	int status[2];
	pid_t monitor;

	assert_int_equal(flock(lock, LOCK_EX), 0);
	assert_int_equal(pipe2(status, O_CLOEXEC | O_NONBLOCK), 0);
	while (write(status[1], (char[PIPE_BUF]){0}, PIPE_BUF) > 0)
		;
	assert_int_equal(fcntl(status[1], F_SETFL, 0), 0);
	monitor = fork();
	if (!monitor) {
		dup2(status[1], SHIM_STATUS_FD);
		dup2(lock, SHIM_LOCK_FD);
		execl(bed->options.shim, "shim", "/absent", "id", "crun", "root", "log", "0", "0",
		      "pipe", NULL);
		_exit(127);
	}
	close(lock);
	close(status[1]);
	bed_until(bed, flock(next, LOCK_EX | LOCK_NB) == 0);
	assert_int_equal(waitpid(monitor, NULL, WNOHANG), 0);
	close(status[0]);
	assert_int_equal(waitpid(monitor, NULL, 0), monitor);
	close(next);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_a_container_begins_with),
	    cmocka_unit_test(its_log_has_bounds),
	    cmocka_unit_test(each_line_has_what_was_asked_for),
	    cmocka_unit_test(lines_are_sent_away),
	    cmocka_unit_test(only_its_container_ends_it),
	    cmocka_unit_test(what_is_said_after_the_end),
	    cmocka_unit_test(it_reaps_all_but_its_container),
	    cmocka_unit_test(a_crun_that_is_gone),
	    cmocka_unit_test(a_terminal_that_does_not_come),
	    cmocka_unit_test(it_is_started_by_the_daemon),
	    cmocka_unit_test(its_lock_is_free_before_it_tells_of_a_failure),
	};

	alone_enter();
	return cmocka_run_group_tests_name("monitor", tests, bed_set_up, bed_tear_down);
}
