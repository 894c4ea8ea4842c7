/* SPDX-License-Identifier: BSD-2-Clause */
/* What another agent left: its orders, containers, namespaces and files. */
#include "tests/unit/agent/worker/bed.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define TASK_LABEL "com.docker.swarm.task.id"

static struct error error;

static void make_folder(const char *parent, const char *name)
{
	char path[160];

	snprintf(path, sizeof(path), "%s/%s", parent, name);
	assert_int_equal(mkdir(path, 0700), 0);
}

static int set_up(void **state)
{
	const int rc = bed_open(state);
	char *path;

	make_folder(bed.folder, "worker");
	make_folder(bed.folder, "worker/tasks");
	free(bed.worker.orders);
	if (asprintf(&path, "%s/worker/tasks", bed.folder) < 0)
		return -1;
	bed.worker.orders = path;
	return rc;
}

/* As it was kept. prepared: its namespace is there. */
static void leave(const char *id, Fl__TaskState status, bool prepared)
{
	struct task *task = bed_task(id);

	task->status.state = status;
	task->status.healthy = status == FL__TASK_STATE__RUNNING;
	task->status.message = "started";
	assert_int_equal(task_keep(task), 0);
	task_drop(task);
	if (prepared)
		make_folder(bed.worker.namespaces, id);
}

static struct container *contain(const char *id, enum container_state state)
{
	char container_id[32];
	struct container *container;

	snprintf(container_id, sizeof(container_id), "container-%s", id);
	container = bed_container(container_id, state);
	json_object_set_new(container->record.labels, TASK_LABEL, json_string(id));
	return container;
}

static const struct task_status *adopted(const char *id)
{
	const struct task *task = task_find(&bed.worker, id);

	assert_non_null(task);
	return &task->status;
}

static void adopt(void)
{
	free(bed.worker.orders);
	bed.worker.orders = NULL;
	assert_int_equal(worker_adopt(&bed.worker, &error), 0);
}

static void what_runs_goes_on(void **state)
{
	struct container *container = contain("t1", CONTAINER_RUNNING);

	(void)state;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	leave("t1", FL__TASK_STATE__RUNNING, true);
	adopt();
	assert_ptr_equal(bed.worker.first->container, container);
	assert_int_equal(adopted("t1")->state, FL__TASK_STATE__RUNNING);
	assert_int_equal(adopted("t1")->pid, getpid());
	/* It can still ask for names, and is led to others. */
	bed_asked("names; names for t1 net-back=4097; join t1");
	assert_int_equal(bed.worker.first->allowed.count, 3);
	bed_run();
	bed_asked("t1 is RUNNING"); /* whoever leads now */
	assert_string_equal(worker_task_of(&bed.worker, container), "t1");
}

static void what_is_prepared_gets_its_names(void **state)
{
	(void)state;
	contain("t1", CONTAINER_CREATED);
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	leave("t1", FL__TASK_STATE__READY, true);
	adopt();
	bed_asked("names; names for t1 net-back=4097");
}

static void unhealthy_task_goes_on_draining(void **state)
{
	struct task *task;

	(void)state;
	contain("t1", CONTAINER_RUNNING);
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	task = bed_task("t1");
	task_status_set(&task->status, FL__TASK_STATE__RUNNING, 0);
	task->unhealthy = true;
	task_drain(task);
	task_drop(task);
	make_folder(bed.worker.namespaces, "t1");
	bed_forget();
	adopt();
	assert_true(bed_has("drain t1"));
	assert_false(adopted("t1")->healthy);
}

static void what_has_ended_meanwhile(void **state)
{
	struct container *container = contain("t1", CONTAINER_EXITED);

	(void)state;
	container->view.exit_code = 3;
	leave("t1", FL__TASK_STATE__RUNNING, true);
	leave("t2", FL__TASK_STATE__RUNNING, true);
	leave("t3", FL__TASK_STATE__READY, false);
	contain("t3", CONTAINER_CREATED);
	leave("t4", FL__TASK_STATE__READY, true);
	contain("t4", CONTAINER_CREATED);
	leave("t5", FL__TASK_STATE__COMPLETE, false);
	adopt();
	assert_string_equal(adopted("t1")->error, "task: non-zero exit (3)");
	assert_string_equal(adopted("t2")->error, "its container is gone");
	assert_string_equal(adopted("t3")->error, "the node was restarted");
	assert_int_equal(adopted("t4")->state, FL__TASK_STATE__READY);
	assert_int_equal(adopted("t5")->state, FL__TASK_STATE__COMPLETE);
	bed_run();
	assert_true(bed_has("t1 is FAILED: task: non-zero exit (3)"));
	assert_true(bed_has("start t4"));
	assert_false(bed_has("start t3"));
}

static void attach_to_ingress(void)
{
	bed_network("ing", "ingress", 0, "10.0.0.0/24", "10.0.0.1");
	bed_attach("ing", "10.0.0.5/24");
}

/* Before the loop turns, because the data plane is applied first. */
static void a_stopping_task_keeps_draining(void **state)
{
	(void)state;
	attach_to_ingress();
	bed.order.task.desired_state = FL__TASK_STATE__SHUTDOWN;
	leave("t1", FL__TASK_STATE__RUNNING, true);
	contain("t1", CONTAINER_RUNNING);
	adopt();
	assert_true(bed_has("drain t1"));
}

static void the_data_plane_hears_of_tasks_that_just_ended(void **state)
{
	struct task *old;

	(void)state;
	attach_to_ingress();
	leave("t1", FL__TASK_STATE__RUNNING, true);
	contain("t1", CONTAINER_EXITED);
	leave("t2", FL__TASK_STATE__SHUTDOWN, false);
	old = bed_task("t3");
	task_status_set(&old->status, FL__TASK_STATE__SHUTDOWN, 1);
	assert_int_equal(task_keep(old), 0);
	task_drop(old);
	adopt();
	assert_true(bed_has("lead to t1") && bed_has("lead no more to t1"));
	assert_true(bed_has("lead to t2") && bed_has("lead no more to t2"));
	assert_false(bed_has("lead to t3"));
}

/* The leader has made a backend of it, and the restart must not take that back. */
static void a_starting_task_stays_healthy(void **state)
{
	struct task *task;

	(void)state;
	attach_to_ingress();
	bed_port(1, 8000, BED_INGRESS, BED_TCP); /* it does not listen */
	bed.way = MESH_WAY_HERE;
	task = bed_task("t1");
	task->status.state = FL__TASK_STATE__STARTING;
	task->status.healthy = true;
	assert_int_equal(task_keep(task), 0);
	task_drop(task);
	make_folder(bed.worker.namespaces, "t1");
	contain("t1", CONTAINER_RUNNING);
	adopt();
	assert_true(adopted("t1")->healthy);
}

/* What was half prepared is thrown away, and prepared again. */
static void what_was_half_made(void **state)
{
	(void)state;
	leave("t1", FL__TASK_STATE__PREPARING, true);
	contain("t1", CONTAINER_CREATED);
	make_folder(bed.worker.files, "t1");
	make_folder(bed.worker.files, "nobody");
	make_folder(bed.worker.namespaces, "nobody");
	leave("t2", FL__TASK_STATE__READY, true);
	contain("t2", CONTAINER_CREATED);
	adopt();
	assert_true(bed_has("no network t1") && bed_has("no network nobody"));
	assert_false(bed_has("no network t2"));
	assert_int_equal(rmdir(bed.worker.files), 0); /* nothing is left in it */
	assert_int_equal(mkdir(bed.worker.files, 0700), 0);
	bed_forget();
	bed_run();
	assert_true(bed_has("delete t1"));
	assert_true(bed_has("create t1"));
	assert_true(bed_has("t1 is RUNNING"));
}

static void one_that_was_starting(void **state)
{
	(void)state;
	leave("t1", FL__TASK_STATE__READY, true);
	contain("t1", CONTAINER_STARTING);
	adopt();
	assert_int_equal(adopted("t1")->state, FL__TASK_STATE__STARTING);
	bed_run();
	bed_asked("t1 is STARTING");
}

/* Containers of tasks that nobody knows end, and go; others' stay. */
static void of_no_task(void **state)
{
	struct container *container = contain("lost", CONTAINER_RUNNING);

	(void)state;
	contain("../lost", CONTAINER_RUNNING);
	bed_container("someones", CONTAINER_RUNNING);
	adopt();
	bed_run();
	assert_true(bed_has("stop lost"));
	assert_null(bed.worker.first->next);
	bed_exit(container, 0);
	assert_true(bed_has("delete lost"));
	assert_null(bed.worker.first);
}

static void leave_own(const char *id, Fl__TaskState status, const char *policy)
{
	bed.order.task.name = (char *)(uintptr_t)id;
	bed.order.task.own = &bed.order.own;
	bed.order.own.restart = (char *)(uintptr_t)policy;
	leave(id, status, false);
}

static void of_the_nodes_own(void **state)
{
	struct container *container = bed_container("c1", CONTAINER_EXITED);

	(void)state;
	leave_own("c1", FL__TASK_STATE__RUNNING, "always");
	leave_own("c2", FL__TASK_STATE__RUNNING, "no");
	bed_container("c2", CONTAINER_EXITED);
	leave_own("c3", FL__TASK_STATE__PREPARING, "always"); /* who wanted it has heard nothing */
	bed.order.task.desired_state = FL__TASK_STATE__READY; /* docker create */
	leave_own("c4", FL__TASK_STATE__READY, "no");
	bed_container("c4", CONTAINER_CREATED);
	adopt();
	assert_string_equal(worker_task_of(&bed.worker, container), "c1");
	assert_true(container->view.restarting);
	bed_pass(100);
	assert_true(bed_has("start c1"));
	assert_false(bed_has("start c2"));
	assert_null(task_find(&bed.worker, "c3"));
	assert_int_equal(adopted("c4")->state, FL__TASK_STATE__READY);
}

static void rules_are_wanted_for_what_has_links(void **state)
{
	(void)state;
	bed.worker.outside.wanted = false;
	leave("t1", FL__TASK_STATE__COMPLETE, false);
	adopt();
	assert_false(bed.worker.outside.wanted);
	task_drop(bed.worker.first);
	bed_attach(LOCAL_NETWORK, "172.17.0.9/16");
	leave("t1", FL__TASK_STATE__RUNNING, true);
	contain("t1", CONTAINER_RUNNING);
	adopt();
	assert_true(bed.worker.outside.wanted);
}

static void what_is_said_of_failures(void **state)
{
	(void)state;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	leave("t1", FL__TASK_STATE__RUNNING, true);
	contain("t1", CONTAINER_RUNNING);
	bed_fail("names", -EMFILE);
	bed_fail("join", -ENOMEM);
	adopt();
	bed_asked("names; say warning: task t1 asks for names in vain: Too many open files; join t1; "
		  "say warning: task t1: cannot join its networks: Cannot allocate memory");
	free(bed.worker.orders);
	bed.worker.orders = NULL;
	bed.worker.options.state = "/proc/self/nowhere";
	assert_true(worker_adopt(&bed.worker, &error) < 0);
	assert_non_null(strstr(error.message, "/proc/self/nowhere/worker/tasks: "));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, bed_close)
	const struct CMUnitTest tests[] = {
	    CASE(what_runs_goes_on),
	    CASE(what_is_prepared_gets_its_names),
	    CASE(unhealthy_task_goes_on_draining),
	    CASE(what_has_ended_meanwhile),
	    CASE(a_stopping_task_keeps_draining),
	    CASE(the_data_plane_hears_of_tasks_that_just_ended),
	    CASE(a_starting_task_stays_healthy),
	    CASE(what_was_half_made),
	    CASE(one_that_was_starting),
	    CASE(of_no_task),
	    CASE(of_the_nodes_own),
	    CASE(rules_are_wanted_for_what_has_links),
	    CASE(what_is_said_of_failures),
	};

	return cmocka_run_group_tests_name("adopt", tests, NULL, NULL);
}
