/* SPDX-License-Identifier: BSD-2-Clause */
/* What the next agent makes of the containers that it finds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/process.h"
#include "control/base/nanoseconds.h"
#include "tests/unit/agent/container/bed.h"

#define TASKS BED_FOLDER "/tasks/"
#define GOOD  "trap 'echo bye; exit 5' TERM; echo ready; while :; do sleep 0.01; done"

static void assert_report(const struct bed *bed, unsigned int adopted, unsigned int ended,
			  unsigned int leftovers)
{
	assert_int_equal(bed->report.adopted, adopted);
	assert_int_equal(bed->report.ended, ended);
	assert_int_equal(bed->report.leftovers, leftovers);
}

static struct container *find(struct bed *bed, const char *id)
{
	struct container *container = runtime_find(bed->runtime, id);

	assert_non_null(container);
	return container;
}

static void who_runs_goes_on(void **state)
{
	struct bed *bed = *state;
	struct container *container = bed_run(bed, "runs", GOOD);
	const struct container_view before = container_view(container);
	const int pid = before.pid;
	const int64_t started_ns = before.started_ns;

	bed_until(bed, *bed_says(bed, container, LOG_STDOUT));
	bed_reopen(bed);
	assert_report(bed, 1, 0, 0);
	container = find(bed, "runs");
	assert_int_equal(container_view(container).state, CONTAINER_RUNNING);
	assert_int_equal(container_view(container).pid, pid);
	assert_int_equal(container_view(container).started_ns, started_ns);
	assert_false(container_view(container).paused);
	assert_int_equal(container_stop(container, 0, -1), 0);
	assert_int_equal(bed_end(bed, container), 5);
	assert_string_equal(bed_says(bed, container, LOG_STDOUT), "ready\nbye\n");
	assert_string_equal(bed->heard, "runs exited, ");
	bed_remove(bed, container);
}

static void who_has_ended_meanwhile(void **state)
{
	struct bed *bed = *state;
	struct container *container =
	    bed_run(bed, "ended", "while [ ! -e /end ]; do sleep 0.01; done; exit 3");
	struct shim_running running;

	assert_int_equal(shim_read_running(TASKS "ended", &running), 0);
	bed_close(bed);
	alone_write(TASKS "ended/merged/end", "");
	bed_until(bed, kill(running.monitor.pid, 0) < 0);
	bed_open(bed);
	assert_report(bed, 0, 1, 0);
	container = find(bed, "ended");
	assert_int_equal(container_view(container).state, CONTAINER_EXITED);
	assert_int_equal(container_view(container).exit_code, 3);
	assert_string_equal(container_view(container).error, "");
	bed_remove(bed, container);
}

static void who_has_yet_to_start(void **state)
{
	static const char *const args[] = {"true", NULL};
	struct bed *bed = *state;
	struct container *container;

	bed_create(bed,
		   &(struct container_options){.id = "new", .args = args, .stop_grace_ns = -1});
	/* As if the agent had died between taking the lock and the monitor's first act. */
	bed_create(bed,
		   &(struct container_options){.id = "locked", .args = args, .stop_grace_ns = -1});
	bed_close(bed);
	alone_write(TASKS "locked/" SHIM_LOCK, "");
	bed_open(bed);
	assert_report(bed, 0, 2, 0);
	for (int i = 0; i < 2; i++) {
		container = find(bed, i ? "locked" : "new");
		assert_int_equal(container_view(container).state, CONTAINER_CREATED);
		assert_int_equal(bed_start(bed, container, NULL), 0);
		assert_int_equal(bed_end(bed, container), 0);
		bed_remove(bed, container);
	}
}

static void whose_start_failed_or_was_cut_short(void **state)
{
	static const struct {
		const char *words, *error;
		int code;
	} cases[] = {{"", "its start was cut short", 128},
		     {"executable file `x` not found in $PATH\nmore",
		      "executable file `x` not found in $PATH", 127}};
	static const char *const args[] = {"true", NULL};
	struct bed *bed = *state;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct container_view view;
		char error[128];

		bed_create(bed, &(struct container_options){
				    .id = "cut", .args = args, .stop_grace_ns = -1});
		bed_close(bed);
		alone_write(TASKS "cut/" SHIM_LOCK, "");
		alone_write(TASKS "cut/" SHIM_WORDS, cases[i].words);
		bed_open(bed);
		assert_report(bed, 0, 1, 0);
		view = container_view(find(bed, "cut"));
		assert_int_equal(view.state, CONTAINER_EXITED);
		assert_int_equal(view.exit_code, cases[i].code);
		snprintf(error, sizeof(error), "starting container failed: %s", cases[i].error);
		assert_string_equal(view.error, error);
		bed_remove(bed, find(bed, "cut"));
	}
}

static void who_lost_its_monitor_or_its_power(void **state)
{
	struct bed *bed = *state;

	for (int both = 0; both < 2; both++) {
		struct shim_running running;
		struct container_view view;

		bed_run(bed, "alone", GOOD);
		assert_int_equal(shim_read_running(TASKS "alone", &running), 0);
		bed_close(bed);
		assert_int_equal(kill(running.monitor.pid, SIGKILL), 0);
		if (both)
			assert_int_equal(kill(running.init.pid, SIGKILL), 0);
		bed_until(bed, kill(running.monitor.pid, 0) < 0);
		bed_until(bed, !both || kill(running.init.pid, 0) < 0);
		bed_open(bed);
		assert_report(bed, 0, 1, 0);
		view = container_view(find(bed, "alone"));
		assert_int_equal(view.state, CONTAINER_EXITED);
		assert_int_equal(view.exit_code, both ? 255 : 137);
		assert_string_equal(view.error,
				    both ? "" : "its monitor was lost, so it was killed");
		assert_true(view.finished_ns > view.started_ns);
		bed_until(bed, kill(running.init.pid, 0) < 0);
		bed_remove(bed, find(bed, "alone"));
	}
}

static void a_start_goes_on(void **state)
{
	static const char *const args[] = {"sleep", "1000", NULL};
	struct bed *bed = *state;
	struct bed_outcome outcome;

	bed_reopen_with(bed, BED_GATE);
	for (int killed = 0; killed < 2; killed++) {
		struct container *container = bed_create(
		    bed,
		    &(struct container_options){.id = "slow", .args = args, .stop_grace_ns = -1});

		bed_start_to_gate(bed, container, &outcome);
		bed_reopen(bed);
		assert_report(bed, 1, 0, 0);
		container = find(bed, "slow");
		assert_int_equal(container_view(container).state, CONTAINER_STARTING);
		assert_string_equal(bed->heard, "");
		if (killed)
			assert_int_equal(container_kill(container, SIGKILL), 0);
		else
			bed_open_gate();
		bed_until(bed, *bed->heard);
		assert_string_equal(bed->heard, killed ? "slow exited, " : "slow started, ");
		assert_string_equal(
		    container_view(container).error,
		    killed ? "starting container failed: it was killed before it had started" : "");
		bed_remove(bed, container);
	}
	bed_reopen_with(bed, NULL);
}

static void what_is_half_made_is_removed(void **state)
{
	struct bed *bed = *state;
	struct shim_running running;

	/* One whose record is damaged runs: it is ended first, and goes with the next agent. */
	bed_run(bed, "damaged", GOOD);
	assert_int_equal(shim_read_running(TASKS "damaged", &running), 0);
	bed_close(bed);
	alone_write(TASKS "damaged/container.json", "{");
	alone_write(TASKS "half/upper/file", "");
	alone_write(TASKS ".hidden/file", "");
	bed_open(bed);
	assert_report(bed, 0, 0, 2);
	assert_null(runtime_find(bed->runtime, "damaged"));
	assert_int_not_equal(access(TASKS "half", F_OK), 0);
	bed_until(bed, kill(running.init.pid, 0) < 0 && kill(running.monitor.pid, 0) < 0);
	bed_reopen(bed);
	assert_report(bed, 0, 0, 1);
	assert_int_not_equal(access(TASKS "damaged", F_OK), 0);
	assert_int_equal(access(TASKS ".hidden/file", F_OK), 0);
	bed_reopen(bed);
	assert_report(bed, 0, 0, 0);
}

/* The folder of a start whose container is not there yet. */
static void a_damaged_start_is_ended(void **state)
{
	static const char *const args[] = {"sleep", "1000", NULL};
	struct bed *bed = *state;
	struct container *container;
	struct bed_outcome outcome;

	bed_reopen_with(bed, BED_GATE);
	container = bed_create(
	    bed, &(struct container_options){.id = "unread", .args = args, .stop_grace_ns = -1});
	bed_start_to_gate(bed, container, &outcome);
	bed_close(bed);
	assert_true(process_find(TASKS "unread", "unread") > 0);
	assert_int_equal(unlink(TASKS "unread/container.json"), 0);
	bed_open(bed);
	assert_report(bed, 0, 0, 1);
	bed_until(bed, !process_find(TASKS "unread", "unread"));
	/* Its monitor may take a moment longer. */
	bed_until(bed, (bed_reopen_with(bed, NULL), access(TASKS "unread", F_OK) != 0));
	assert_report(bed, 0, 0, 1);
}

/* Older releases let others pass; and what is no container's is left alone. */
static void the_folders_that_it_finds(void **state)
{
	static const char *const args[] = {"true", NULL};
	struct bed *bed = *state;
	char other[128] = TASKS;
	struct stat stat_;

	memset(other + strlen(TASKS), 'a', CONTAINER_ID_MAX + 1);
	bed_create(bed, &(struct container_options){.id = "open", .args = args});
	bed_close(bed);
	assert_int_equal(chmod(TASKS "open", 0755), 0);
	assert_int_equal(mkdir(other, 0755), 0);
	bed_open(bed);
	assert_report(bed, 0, 1, 0);
	assert_int_equal(stat(TASKS "open", &stat_), 0);
	assert_int_equal(stat_.st_mode & 0777, 0700);
	assert_int_equal(rmdir(other), 0);
	/* One in another's place is nobody's. */
	bed_close(bed);
	other[strlen(TASKS) + CONTAINER_ID_MAX] = '\0';
	alone_write(TASKS "moved/container.json", alone_read(TASKS "open/container.json"));
	assert_int_equal(mkdir(other, 0755), 0);
	bed_open(bed);
	assert_report(bed, 0, 1, 2);
	assert_int_not_equal(access(TASKS "moved", F_OK), 0);
	bed_remove(bed, find(bed, "open"));
}

static void note(void *arg, struct container *container)
{
	strcat(arg, container_view(container).record->id);
}

static void they_come_in_the_order_of_their_age(void **state)
{
	static const char *const ids[] = {"b", "d", "a", "c"}, *const args[] = {"true", NULL};
	struct bed *bed = *state;
	char seen[16] = "";

	for (int i = 0; i < 4; i++)
		bed_create(bed, &(struct container_options){
				    .id = ids[i], .args = args, .stop_grace_ns = -1});
	bed_reopen(bed);
	runtime_each(bed->runtime, note, seen);
	assert_string_equal(seen, "bdac");
	for (int i = 0; i < 4; i++)
		bed_remove(bed, find(bed, ids[i]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(who_runs_goes_on),
	    cmocka_unit_test(who_has_ended_meanwhile),
	    cmocka_unit_test(who_has_yet_to_start),
	    cmocka_unit_test(whose_start_failed_or_was_cut_short),
	    cmocka_unit_test(who_lost_its_monitor_or_its_power),
	    cmocka_unit_test(a_start_goes_on),
	    cmocka_unit_test(what_is_half_made_is_removed),
	    cmocka_unit_test(a_damaged_start_is_ended),
	    cmocka_unit_test(the_folders_that_it_finds),
	    cmocka_unit_test(they_come_in_the_order_of_their_age),
	};

	alone_enter();
	return cmocka_run_group_tests_name("runtime_adopt", tests, bed_set_up, bed_tear_down);
}
