/* SPDX-License-Identifier: BSD-2-Clause */
/* A task's life, step by step: what is asked of whom, in which order, and what the leader hears. */
#include "tests/unit/agent/worker/bed.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "control/base/clock.h"

#define UP                                                                                         \
	"t1 is ACCEPTED; t1 is PREPARING; create t1; network t1 1; allow 3; t1 is READY; "         \
	"t1 is STARTING; start t1; t1 is RUNNING"
#define SHUTDOWN FL__TASK_STATE__SHUTDOWN

static void want(struct task *task, Fl__TaskState desired)
{
	task->desired = desired;
	task_push(task);
	bed_run();
}

static void up_and_down(void **state)
{
	struct task *task = bed_task("t1");
	struct container *container = &bed.containers[0];

	(void)state;
	bed_run();
	bed_asked(UP);
	assert_ptr_equal(task->container, container);
	want(task, SHUTDOWN);
	bed_asked("stop t1");
	bed_exit(container, 137);
	bed_asked("t1 is SHUTDOWN; forbid 3; no network t1");
	/* People read its log until the cluster has no use for it. */
	want(task, FL__TASK_STATE__REMOVE);
	bed_asked("delete t1");
	task->removed = true;
	task_push(task);
	bed_run();
	assert_null(bed.worker.first);
}

static void it_waits_for_its_turn(void **state)
{
	struct task *task;

	(void)state;
	bed.order.task.desired_state = FL__TASK_STATE__READY;
	task = bed_task("t1");
	bed_run();
	assert_false(bed_has("start t1"));
	bed_forget();
	want(task, FL__TASK_STATE__RUNNING);
	bed_asked("t1 is STARTING; start t1; t1 is RUNNING");
}

static void ends_of_its_own(void **state)
{
	static const struct {
		int code;
		const char *told;
	} cases[] = {
	    {0, "t1 is COMPLETE; forbid 3; no network t1"},
	    {3, "t1 is FAILED: task: non-zero exit (3); forbid 3; no network t1"},
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct task *task = bed_task("t1");

		bed_run();
		bed_forget();
		bed_exit(task->container, cases[i].code);
		bed_asked(cases[i].told);
		task->removed = true;
		task_push(task);
		bed_run();
		bed_forget();
	}
}

static void a_start_that_fails(void **state)
{
	(void)state;
	bed_fail("later start", -ENOEXEC);
	const struct task *task = bed_task("t1");
	bed_run();
	assert_true(bed_has("start t1; say warning: task t1 of web: container: Exec format error; "
			    "t1 is FAILED: container: Exec format error; forbid 3"));
	assert_int_equal(task->status.exit_code, 127);
	assert_false(bed_has("RUNNING"));
}

static void a_start_that_is_refused(void **state)
{
	(void)state;
	bed_fail("start", -EMFILE);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is FAILED: starting container failed: Too many open files"));
}

/* That it did not start is then no failure. */
static void stopped_while_it_starts(void **state)
{
	struct task *task;

	(void)state;
	bed.order.task.desired_state = FL__TASK_STATE__READY;
	task = bed_task("t1");
	bed_run();
	bed_forget();
	bed_fail("later start", -ECANCELED);
	bed.holds = true;
	want(task, FL__TASK_STATE__RUNNING);
	want(task, SHUTDOWN);
	bed_asked("t1 is STARTING; start t1; stop t1");
	bed.holds = false;
	bed_run();
	bed_asked("t1 is SHUTDOWN; forbid 3; no network t1");
}

static void one_that_never_ran_is_shut_down(void **state)
{
	struct task *task;

	(void)state;
	bed.order.task.desired_state = FL__TASK_STATE__READY;
	task = bed_task("t1");
	bed_run();
	bed_forget();
	want(task, SHUTDOWN);
	bed_asked("t1 is SHUTDOWN; forbid 3; no network t1");
}

/* Whoever leads now has not heard of it. Not while it is busy. */
static void reported_again(void **state)
{
	struct task *task = bed_task("t1");

	(void)state;
	task->told = false;
	bed_run();
	bed_forget();
	task_push(task);
	bed_run();
	bed_asked("");
	task->told = false;
	task->busy++;
	task_push(task);
	bed_run();
	bed_asked("");
	task->busy--;
	task_push(task);
	bed_run();
	bed_asked("t1 is RUNNING");
}

/* Users reach it before its first program runs, and its clients have its last answer before its network goes. */
static void one_that_is_published(void **state)
{
	struct task *task;

	(void)state;
	bed_network("ing", "ingress", 0, "10.0.0.0/24", "10.0.0.1");
	bed_attach("ing", "10.0.0.5/24");
	task = bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is STARTING; lead to t1 by flt10 .5; start t1"));
	bed_forget();
	want(task, SHUTDOWN);
	bed_asked("drain t1");
	worker_task_drained(&bed.worker, "t1");
	bed_pass(2000);
	bed_asked("stop t1");
	bed_exit(task->container, 0);
	assert_true(bed_has("t1 is SHUTDOWN; lead no more to t1; forbid"));
}

/* The firewall's rules are for as long as there are tasks, or a cluster. */
static void the_last_one_is_forgotten(void **state)
{
	static const bool wanted[] = {true, false, true};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		struct task *task = bed_task("t1");

		if (i == 0)
			bed_task("t2");
		bed.worker.in_cluster = i == 2;
		bed_run();
		bed_exit(task->container, 0);
		task->removed = true;
		task_push(task);
		bed_run();
		assert_int_equal(bed.worker.outside.wanted, wanted[i]);
		if (i == 0) {
			bed_exit(bed.worker.first->container, 0);
			task_drop(bed.worker.first);
			bed_run();
		}
		bed.container_count = 0;
	}
	bed.worker.in_cluster = false;
}

static void its_disk_is_full(void **state)
{
	char path[128];

	(void)state;
	snprintf(path, sizeof(path), "%s/orders", bed.folder);
	assert_int_equal(rmdir(path), 0);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("say warning: task t1: cannot keep its state: No such file or directory; t1 is RUNNING"));
	assert_int_equal(mkdir(path, 0700), 0);
}

static void now_is_now(void **state)
{
	const time_t before = time(NULL);
	const int64_t now = clock_wall_ns();

	(void)state;
	assert_in_range(now / 1000000000, before, time(NULL) + 1); /* time() lags a tick */
}

static void a_stop_that_fails_is_tried_again(void **state)
{
	struct task *task = bed_task("t1");

	(void)state;
	bed_run();
	bed_forget();
	bed_fail("stop", -EIO);
	want(task, SHUTDOWN);
	bed_asked("stop t1; say warning: task t1: cannot stop its container: Input/output error; trying again");
	bed_pass(999);
	bed_asked("");
	bed_fail("stop", 0);
	bed_pass(1);
	bed_asked("stop t1");
}

static void a_deletion_that_fails_is_tried_again(void **state)
{
	struct task *task = bed_task("t1");

	(void)state;
	bed_run();
	bed_exit(task->container, 0);
	bed_forget();
	bed_fail("delete", -EBUSY);
	want(task, FL__TASK_STATE__REMOVE);
	bed_asked("delete t1; say warning: task t1: cannot delete its container: Device or resource busy; "
		  "trying again");
	bed_fail("delete", 0);
	bed_fail("later delete", -EIO);
	bed_pass(1000);
	bed_asked("delete t1; say warning: task t1: cannot delete its container: Input/output error; trying "
		  "again");
	assert_non_null(task->container);
	bed_fail("later delete", 0);
	bed_pass(1000);
	bed_asked("delete t1");
	assert_null(task->container);
}

static void unhealthy_is_stopped(void **state)
{
	struct task *task;

	(void)state;
	bed.health.test = json_array();
	task = bed_task("t1");
	bed_run();
	assert_false(bed_has("RUNNING"));
	bed_forget();
	bed_health(task->container, HEALTH_HEALTHY);
	bed_asked("t1 is RUNNING");
	bed_health(task->container, HEALTH_UNHEALTHY);
	bed_asked("stop t1");
	bed_exit(task->container, 137);
	assert_true(
	    bed_has("t1 is FAILED: task: non-zero exit (137): dockerexec: unhealthy container"));
	json_decref(bed.health.test);
}

static void kept_on_disk_until_it_is_forgotten(void **state)
{
	struct message_files kept;
	struct task *task = bed_task("t1");

	(void)state;
	bed_run();
	task->desired = SHUTDOWN;
	assert_int_equal(task_keep(task), 0);
	assert_int_equal(message_files_open(&kept, &fl__task__descriptor, bed.folder, "orders"), 0);
	assert_int_equal(kept.count, 1);
	assert_int_equal(((Fl__Task *)kept.items[0])->desired_state, SHUTDOWN);
	assert_int_equal(((Fl__Task *)kept.items[0])->status->state, FL__TASK_STATE__RUNNING);
	message_files_close(&kept);
	bed_exit(task->container, 0);
	task->removed = true;
	task_push(task);
	bed_run();
	assert_int_equal(message_files_open(&kept, &fl__task__descriptor, bed.folder, "orders"), 0);
	assert_int_equal(kept.count, 0);
	message_files_close(&kept);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    BED_TEST(up_and_down),
	    BED_TEST(it_waits_for_its_turn),
	    BED_TEST(ends_of_its_own),
	    BED_TEST(a_start_that_fails),
	    BED_TEST(a_start_that_is_refused),
	    BED_TEST(stopped_while_it_starts),
	    BED_TEST(one_that_never_ran_is_shut_down),
	    BED_TEST(reported_again),
	    BED_TEST(one_that_is_published),
	    BED_TEST(the_last_one_is_forgotten),
	    BED_TEST(its_disk_is_full),
	    BED_TEST(now_is_now),
	    BED_TEST(a_stop_that_fails_is_tried_again),
	    BED_TEST(a_deletion_that_fails_is_tried_again),
	    BED_TEST(unhealthy_is_stopped),
	    BED_TEST(kept_on_disk_until_it_is_forgotten),
	};

	return cmocka_run_group_tests_name("steps", tests, NULL, NULL);
}
