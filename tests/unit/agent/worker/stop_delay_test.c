/* SPDX-License-Identifier: BSD-2-Clause */
/* The time between a task's leaving tasks.NAME and its stop signal. */
#include "tests/unit/agent/worker/bed.h"

#define TEXT(text) ((char *)(uintptr_t)(text))

enum { UNTOLD_MS = 200 }; /* the bed has no leader */

static Fl__OverlayTask other, *tasks[] = {&other};
static Fl__OverlayService service, *services[] = {&service};
static Fl__MeshUpdate mesh;

/* A running task of a service that has a second one. */
static struct task *run(void)
{
	struct task *task;

	fl__overlay_task__init(&other);
	fl__overlay_service__init(&service);
	fl__mesh_update__init(&mesh);
	other.id = TEXT("t2");
	other.state = FL__MESH_BACKEND__STATE__ACTIVE;
	service.id = bed.order.task.service_id = TEXT("s1");
	service.name = TEXT("web");
	service.tasks = tasks;
	service.n_tasks = 1;
	mesh.overlay_services = services;
	mesh.n_overlay_services = 1;
	bed.mesh = &mesh;
	bed.worker.in_cluster = true;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	task = bed_task("t1");
	bed_pass(3000);
	bed_forget();
	return task;
}

static void unlist(void)
{
	bed_run();
	assert_true(bed_has("drain t1"));
	worker_task_drained(&bed.worker, "t1");
	bed_pass(UNTOLD_MS);
}

static void shut_down(struct task *task)
{
	task->desired = FL__TASK_STATE__SHUTDOWN;
	task_push(task);
	unlist();
}

static void label(uint32_t ms)
{
	service.has_stop_delay_ms = true;
	service.stop_delay_ms = ms;
}

static void is_signalled_after(uint64_t ms)
{
	bed_pass(ms - 1);
	assert_false(bed_has("stop t1"));
	bed_pass(1);
	assert_true(bed_has("stop t1"));
}

static void default_is_two_seconds(void **state)
{
	(void)state;
	shut_down(run());
	is_signalled_after(2000);
}

static void last_task_waits_only_with_a_label(void **state)
{
	struct task *task = run();

	(void)state;
	other.state = FL__MESH_BACKEND__STATE__DRAIN;
	shut_down(task);
	assert_true(bed_has("stop t1"));
}

static void label_holds_for_a_waiting_task(void **state)
{
	struct task *task = run();

	(void)state;
	other.state = FL__MESH_BACKEND__STATE__DRAIN;
	label(5000);
	shut_down(task);
	bed_pass(4000);
	label(20000);
	bed_pass(2000);
	bed.mesh = NULL; /* a large update is on its way */
	is_signalled_after(14000);
}

static void removal_of_the_service_ends_the_wait(void **state)
{
	struct task *task = run();

	(void)state;
	label(60000);
	shut_down(task);
	bed_pass(1000);
	service.name = NULL;
	is_signalled_after(500);
}

static void shutdown_of_the_host_cuts_a_long_delay(void **state)
{
	(void)state;
	run();
	label(60000);
	worker_end_containers(&bed.worker);
	unlist();
	is_signalled_after(2000);
}

static void unhealthy_task_tells_the_leader_first(void **state)
{
	struct task *task;

	(void)state;
	bed.health.test = json_array();
	task = run();
	bed_health(task->container, HEALTH_HEALTHY);
	bed_forget();
	bed_health(task->container, HEALTH_UNHEALTHY);
	assert_true(bed_has("t1 is RUNNING"));
	assert_false(task->status.healthy);
	unlist();
	is_signalled_after(2000);
	json_decref(bed.health.test);
}

static void task_that_never_served_does_not_wait(void **state)
{
	(void)state;
	bed.health.test = json_array();
	shut_down(run());
	assert_true(bed_has("stop t1"));
	json_decref(bed.health.test);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    BED_TEST(default_is_two_seconds),
	    BED_TEST(last_task_waits_only_with_a_label),
	    BED_TEST(label_holds_for_a_waiting_task),
	    BED_TEST(removal_of_the_service_ends_the_wait),
	    BED_TEST(shutdown_of_the_host_cuts_a_long_delay),
	    BED_TEST(unhealthy_task_tells_the_leader_first),
	    BED_TEST(task_that_never_served_does_not_wait),
	};

	return cmocka_run_group_tests_name("stop_delay", tests, NULL, NULL);
}
