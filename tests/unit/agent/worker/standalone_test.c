/* SPDX-License-Identifier: BSD-2-Clause */
/* Containers that belong to no service: their life, and restart policies as docker's documentation has them. */
#include "tests/unit/agent/worker/bed.h"

#include <stdio.h>

static void test_restarts(void **state)
{
	static const struct {
		const char *policy;
		int64_t exit_code;
		bool stopped, after_restart, again;
	} cases[] = {
	    {"no", 1, false, false, false},
	    {NULL, 1, false, true, false},
	    {"always", 0, false, false, true},
	    {"always", 0, true, false, false},
	    {"always", 137, true, true, true}, /* also what its user had stopped */
	    {"unless-stopped", 0, false, false, true},
	    {"unless-stopped", 0, false, true, true},
	    {"unless-stopped", 0, true, true, false},
	    {"on-failure", 0, false, false, false},
	    {"on-failure", 3, false, false, true},
	    {"on-failure", 255, false, true, true},
	    {"on-failure", 137, true, true, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const Fl__OwnContainer own = {.restart = (char *)cases[i].policy,
					      .stopped = cases[i].stopped};

		assert_int_equal(
		    standalone_restarts(&own, cases[i].exit_code, cases[i].after_restart),
		    cases[i].again);
	}
}

static void test_on_failure_has_an_end(void **state)
{
	Fl__OwnContainer own = {.restart = (char *)"on-failure", .restarts_max = 2, .restarts = 1};

	(void)state;
	assert_true(standalone_restarts(&own, 1, false));
	own.restarts = 2;
	assert_false(standalone_restarts(&own, 1, false));
}

/* -- a life -------------------------------------------------------------------------------------- */
static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

/* One that runs. */
static struct task *run(const char *policy)
{
	struct task *task;

	bed.order.own.restart = text(policy);
	task = bed_own("c1");
	bed_run();
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_int_equal(task->status.state, FL__TASK_STATE__RUNNING);
	bed_forget();
	return task;
}

static void test_made_and_started(void **state)
{
	struct task *task = bed_own("c1");

	(void)state;
	assert_string_equal(worker_standalone_named(&bed.worker, "c1"), "c1");
	assert_null(worker_standalone_named(&bed.worker, "c"));
	bed.holds = true;
	bed_run();
	assert_int_equal(task->container != NULL, false);
	bed.holds = false;
	bed_run();
	bed_asked("create c1; network c1 1; allow 3; done 0"); /* no leader hears of it */
	assert_true(worker_standalone_is(&bed.worker, task->container));
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL),
			 -EBUSY);
	bed_run();
	bed_asked("start c1; done 0");
	task->removed = true;
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL),
			 -EBUSY);
	task->removed = false;
}

static void test_none_of_its_own(void **state)
{
	const struct task *task = bed_task("t1");

	(void)state;
	bed_run();
	assert_false(worker_standalone_is(&bed.worker, task->container));
	assert_false(worker_standalone_leave(&bed.worker, task->container));
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL),
			 -ENOENT);
	/* Its name is taken all the same, by its whole name alone. */
	snprintf(task->container->name, sizeof(task->container->name), "web.1");
	assert_string_equal(worker_standalone_named(&bed.worker, "web.1"),
			    task->status.container_id);
	assert_null(worker_standalone_named(&bed.worker, task->status.container_id));
	assert_null(worker_standalone_named(&bed.worker, "t1"));
}

/* Docker's pauses: 100 ms, twice as long each time, at most a minute. */
static void test_restarted_ever_later(void **state)
{
	static const uint64_t pauses[] = {100,  200,   400,   800,   1600,  3200,
					  6400, 12800, 25600, 51200, 60000, 60000};
	struct task *task = run("always");

	(void)state;
	for (unsigned int i = 0; i < sizeof(pauses) / sizeof(pauses[0]); i++) {
		bed_exit(task->container, 0);
		assert_true(task->container->view.restarting);
		assert_int_equal(task->container->view.restarts, i + 1);
		bed_pass(pauses[i] - 1);
		assert_false(bed_has("start"));
		bed_pass(1);
		assert_true(bed_has("renew c1; network c1 1; allow 3; start c1"));
		bed_forget();
	}
	/* It ran for a while. */
	bed_pass(10000);
	bed_exit(task->container, 1);
	assert_false(bed_has("renew"));
	bed_pass(59999);
	assert_false(bed_has("renew"));
	bed_pass(1);
	bed_pass(10001);
	bed_exit(task->container, 1);
	bed_forget();
	bed_pass(100);
	assert_true(bed_has("start c1"));
}

/* docker stop, while it waits to be started again. */
static void test_left_alone(void **state)
{
	struct task *task = run("always");

	(void)state;
	assert_false(worker_standalone_leave(&bed.worker, task->container));
	assert_true(task->order->own->stopped);
	bed_exit(task->container, 0);
	bed_forget();
	bed_pass(100000);
	bed_asked("");
	assert_false(task->container->view.restarting);
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_false(task->order->own->stopped);
	bed_exit(task->container, 0);
	bed_forget();
	assert_true(worker_standalone_leave(&bed.worker, task->container));
	assert_false(task->container->view.restarting);
	bed_pass(100000);
	bed_asked("");
	/* Or while it is being made ready for that. */
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	bed_exit(task->container, 0);
	bed.holds = true;
	bed_pass(100);
	bed_forget();
	assert_true(worker_standalone_leave(&bed.worker, task->container));
	bed.holds = false;
	bed_run();
	assert_false(bed_has("start"));
}

/* docker run --rm */
static void test_removed_with_its_end(void **state)
{
	struct task *task;

	(void)state;
	bed.order.own.has_remove = bed.order.own.remove = true;
	task = run("no");
	bed_exit(task->container, 0);
	bed_asked("forbid 3; no network c1; delete c1");
	assert_null(bed.worker.first);
	bed.order.own.remove = false;
	task = run("no");
	bed_exit(task->container, 0);
	bed_asked("forbid 3; no network c1");
	assert_ptr_equal(bed.worker.first, task);
}

static void test_one_that_cannot_be_made(void **state)
{
	(void)state;
	bed_fail("later create", -ENOSPC);
	bed_own("c1");
	bed_run();
	assert_true(bed_has("say warning: container c1: container: No space left on device; "
			    "done ENOSPC: container: No space left on device"));
	assert_null(bed.worker.first); /* nothing stays */
}

/* It was made: it stays, and can be started again. */
static void test_one_that_cannot_be_started(void **state)
{
	struct task *task = bed_own("c1");

	(void)state;
	bed_run();
	bed_forget();
	bed_fail("later start", -ENOENT);
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("done EIO: container: No such file or directory"));
	assert_ptr_equal(bed.worker.first, task);
	assert_int_equal(task->status.state, FL__TASK_STATE__FAILED);
	bed_fail("later start", 0);
	bed_forget();
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("renew c1; network c1 1; allow 3; start c1; done 0"));
	assert_int_equal(task->status.exit_code, 0);
	assert_string_equal(task->status.error, "");
}

/* Runs once, publishing a port, and exits with 1 while the mesh is not attached. */
static struct task *lose_mesh(const char *policy)
{
	struct task *task;

	bed_port(80, 40001, BED_HOST, BED_TCP);
	bed.worker.in_cluster = true;
	task = run(policy);
	bed.way = MESH_WAY_NONE;
	bed_exit(task->container, 1);
	return task;
}

static void pass_seconds(unsigned int seconds)
{
	for (unsigned int i = 0; i < seconds; i++)
		bed_pass(1000);
}

static void test_restarted_however_late_the_mesh_is(void **state)
{
	const enum mesh_way attached = bed.way;
	struct task *task;

	(void)state;
	bed.order.own.has_restarts_max = true;
	bed.order.own.restarts_max = 1; /* the wait uses up no restart */
	task = lose_mesh("on-failure");
	pass_seconds(200);
	assert_false(bed_has("start c1"));
	assert_true(task->container->view.restarting);
	assert_non_null(strstr(task->container->refusal, "cannot publish its ports"));
	bed.way = attached;
	pass_seconds(61);
	assert_int_equal(task->status.state, FL__TASK_STATE__RUNNING);
	assert_int_equal(task->container->view.restarts, 1);
}

/* The machine reboots between two tries: the next daemon finds a container that has not run. */
static void test_tries_go_on_after_a_reboot(void **state)
{
	const enum mesh_way attached = bed.way;
	struct task *task = lose_mesh("always");

	(void)state;
	while (task->status.state != FL__TASK_STATE__FAILED || task->container->view.started_ns)
		bed_pass(50);
	uv_timer_stop(&task->timer);
	task->container->refusal[0] = '\0';
	bed.way = attached;
	standalone_adopt(task);
	assert_non_null(strstr(task->container->refusal, "cannot publish its ports"));
	standalone_ended(task, true);
	pass_seconds(1);
	assert_int_equal(task->status.state, FL__TASK_STATE__RUNNING);
}

static void test_failed_starts_use_up_on_failure(void **state)
{
	struct task *task;

	(void)state;
	bed.order.own.has_restarts_max = true;
	bed.order.own.restarts_max = 3;
	task = run("on-failure");
	bed_fail("later start", -ENOENT);
	bed_exit(task->container, 1);
	pass_seconds(100);
	assert_int_equal(task->container->view.restarts, 3);
	assert_false(task->container->view.restarting);
}

/* The next daemon finds the same end again. */
static void test_a_new_daemon_uses_up_no_restart(void **state)
{
	struct task *task;

	(void)state;
	bed.order.own.has_restarts_max = true;
	bed.order.own.restarts_max = 2;
	task = run("on-failure");
	for (unsigned int restarts = 1; restarts <= 3; restarts++) {
		bed_exit(task->container, 3);
		uv_timer_stop(&task->timer);
		standalone_adopt(task);
		standalone_ended(task, true);
		bed_forget();
		bed_pass(1000);
		assert_int_equal(bed_has("start c1"), restarts <= 2);
	}
	assert_int_equal(task->container->view.restarts, 2);
}

/* Its user has the error, and decides. */
static void test_a_start_by_hand_is_not_repeated(void **state)
{
	struct task *task;

	(void)state;
	bed.order.own.restart = text("always");
	task = bed_own("c1");
	bed_run();
	bed_fail("later start", -ENOENT);
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	bed_forget();
	pass_seconds(100);
	bed_asked("");
}

/* "always" starts it after a reboot though its user had stopped it, and from then on after every exit. */
static void test_a_reboot_ends_the_users_stop(void **state)
{
	struct task *task = run("always");

	(void)state;
	worker_standalone_leave(&bed.worker, task->container);
	bed_exit(task->container, 0);
	standalone_ended(task, true);
	pass_seconds(1);
	bed_exit(task->container, 0);
	pass_seconds(1);
	assert_int_equal(task->status.state, FL__TASK_STATE__RUNNING);
}

static void test_removed_while_it_is_started(void **state)
{
	struct task *task = run("no");

	(void)state;
	bed_exit(task->container, 0);
	task->done = bed_done;
	bed_forget();
	worker_container_changed(&bed.worker.watcher, task->container, true);
	bed_asked("done ENOENT: container c1 was removed before it had started");
}

static void visit(void *context, const Fl__Task *order, bool runs)
{
	(void)context;
	bed_note("%s %d", order->id, runs);
}

static void test_all_of_them(void **state)
{
	struct task *task;

	(void)state;
	bed_task("t1");
	task = run("no");
	worker_standalone_each(&bed.worker, visit, NULL);
	bed_asked("c1 1");
	bed_exit(task->container, 0);
	bed_forget();
	worker_standalone_each(&bed.worker, visit, NULL);
	bed_asked("c1 0");
	task->removed = true;
	worker_standalone_each(&bed.worker, visit, NULL);
	bed_asked("");
}

/* The machine goes down, and so does the daemon: another start is for the next one. */
static void test_not_at_the_end(void **state)
{
	struct task *task = run("always");

	(void)state;
	bed_exit(task->container, 0);
	bed_forget();
	bed.worker.ends = true;
	bed_pass(100);
	bed_asked("");
	bed.worker.ends = false;
	task->order->own->restarts = 0;
	bed.worker.ends = true;
	standalone_ended(task, false);
	assert_int_equal(task->order->own->restarts, 0);
	bed.worker.ends = false;
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_restarts),
					   cmocka_unit_test(test_on_failure_has_an_end),
					   BED_TEST(test_made_and_started),
					   BED_TEST(test_none_of_its_own),
					   BED_TEST(test_restarted_ever_later),
					   BED_TEST(test_left_alone),
					   BED_TEST(test_removed_with_its_end),
					   BED_TEST(test_one_that_cannot_be_made),
					   BED_TEST(test_one_that_cannot_be_started),
					   BED_TEST(test_restarted_however_late_the_mesh_is),
					   BED_TEST(test_tries_go_on_after_a_reboot),
					   BED_TEST(test_failed_starts_use_up_on_failure),
					   BED_TEST(test_a_new_daemon_uses_up_no_restart),
					   BED_TEST(test_a_start_by_hand_is_not_repeated),
					   BED_TEST(test_a_reboot_ends_the_users_stop),
					   BED_TEST(test_removed_while_it_is_started),
					   BED_TEST(test_all_of_them),
					   BED_TEST(test_not_at_the_end)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
