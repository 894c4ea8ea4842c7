/* SPDX-License-Identifier: BSD-2-Clause */
/* What the leader wants of a node, as it comes: whole, and as changes. */
#include "tests/unit/agent/worker/bed.h"

#include <arpa/inet.h>

static struct worker *const worker = &bed.worker;

static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

/* One task; status: what the leader has heard of it, 0: nothing. */
static int assign(const char *id, Fl__TaskState desired, Fl__TaskState status, bool complete)
{
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;
	Fl__TaskStatus heard = FL__TASK_STATUS__INIT;
	Fl__Task order = FL__TASK__INIT, *list[] = {&order};

	order.id = text(id);
	order.has_desired_state = true;
	order.desired_state = desired;
	order.status = status ? &heard : NULL;
	heard.has_state = true;
	heard.state = status;
	all.complete = complete;
	all.tasks = list;
	all.n_tasks = 1;
	return worker_assign(worker, &all);
}
#define RUN  FL__TASK_STATE__RUNNING
#define STOP FL__TASK_STATE__SHUTDOWN

static void changes_and_the_whole(void **state)
{
	Fl__Assignments removal = FL__ASSIGNMENTS__INIT;

	(void)state;
	assert_int_equal(assign("a", RUN, 0, true), 0);
	assert_int_equal(assign("b", RUN, 0, false), 0);
	assert_int_equal(assign("c", RUN, 0, false), 0);
	assert_int_equal(task_find(worker, "a")->desired, RUN);
	assert_int_equal(assign("a", STOP, 0, false), 0);
	assert_int_equal(task_find(worker, "a")->desired, STOP);
	assert_false(task_find(worker, "b")->removed);
	removal.removed_tasks = (char *[]){text("b"), text("nobody")};
	removal.n_removed_tasks = 2;
	assert_int_equal(worker_assign(worker, &removal), 0);
	assert_true(task_find(worker, "b")->removed);
	assert_false(task_find(worker, "c")->removed);
	/* What is not named is not to be there. */
	assert_int_equal(assign("a", STOP, 0, true), 0);
	assert_false(task_find(worker, "a")->removed);
	assert_true(task_find(worker, "c")->removed);
}

/* The node's disk is new: the task is over, and not begun again. */
static void one_that_ran_here_once(void **state)
{
	const struct task *task;

	(void)state;
	assert_int_equal(assign("ran", RUN, RUN, true), 0);
	task = task_find(worker, "ran");
	assert_int_equal(task->status.state, FL__TASK_STATE__FAILED);
	assert_string_equal(task->status.error, "the node has lost it");
	assert_false(task->told);
	assert_int_equal(assign("ended", RUN, FL__TASK_STATE__COMPLETE, false), 0);
	task = task_find(worker, "ended");
	assert_int_equal(task->status.state, FL__TASK_STATE__COMPLETE);
	assert_true(task->told);
	assert_int_equal(assign("new", RUN, FL__TASK_STATE__ASSIGNED, false), 0);
	assert_int_equal(task_find(worker, "new")->status.state, FL__TASK_STATE__ASSIGNED);
}

/* The leader was restored from a backup: it is told again. */
static void who_has_missed_a_report(void **state)
{
	struct task *task;

	(void)state;
	assert_int_equal(assign("a", RUN, 0, true), 0);
	task = task_find(worker, "a");
	task->status.state = RUN;
	task->told = true;
	loop_queue_remove(&worker->queue, &task->item);
	assert_int_equal(assign("a", RUN, RUN, true), 0);
	assert_true(task->told);
	assert_false(task->item.queued);
	assert_int_equal(assign("a", RUN, FL__TASK_STATE__PREPARING, true), 0);
	assert_false(task->told);
	assert_true(task->item.queued);
}

static void what_tasks_need(void **state)
{
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;
	Fl__Secret secret = FL__SECRET__INIT;
	Fl__Config config = FL__CONFIG__INIT;

	(void)state;
	secret.id = text("s1");
	config.id = text("c1");
	all.secrets = (Fl__Secret *[]){&secret};
	all.configs = (Fl__Config *[]){&config};
	all.n_secrets = all.n_configs = 1;
	assert_int_equal(worker_assign(worker, &all), 0);
	assert_non_null(message_files_find(&worker->secrets, "s1"));
	assert_non_null(message_files_find(&worker->configs, "c1"));
	all = (Fl__Assignments)FL__ASSIGNMENTS__INIT;
	all.removed_secrets = (char *[]){text("s1")};
	all.n_removed_secrets = 1;
	assert_int_equal(worker_assign(worker, &all), 0);
	assert_null(message_files_find(&worker->secrets, "s1"));
	assert_non_null(message_files_find(&worker->configs, "c1"));
	all = (Fl__Assignments)FL__ASSIGNMENTS__INIT;
	all.complete = true;
	assert_int_equal(worker_assign(worker, &all), 0);
	assert_null(message_files_find(&worker->configs, "c1"));
}

static void an_id_that_is_a_path(void **state)
{
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;
	Fl__Secret secret = FL__SECRET__INIT;

	(void)state;
	assert_int_equal(assign("../a", RUN, 0, false), -EINVAL);
	secret.id = text("../s");
	all.secrets = (Fl__Secret *[]){&secret};
	all.n_secrets = 1;
	assert_int_equal(worker_assign(worker, &all), -EINVAL);
	assert_null(worker->first);
}

/* A leader of the release before names the places of the node's own containers as well. */
static void what_is_no_task_of_this_node(void **state)
{
	Fl__NetworkAttachmentSpec place = FL__NETWORK_ATTACHMENT_SPEC__INIT;
	Fl__TaskSpec spec = FL__TASK_SPEC__INIT;
	Fl__ContainerSpec container = FL__CONTAINER_SPEC__INIT;
	Fl__Task order = FL__TASK__INIT, *list[] = {&order};
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;

	(void)state;
	all.tasks = list;
	all.n_tasks = 1;
	assert_int_equal(worker_assign(worker, &all), -EINVAL); /* has no ID */
	order.id = text("a");
	order.spec = &spec;
	spec.network_attachment_spec = &place;
	assert_int_equal(worker_assign(worker, &all), 0);
	assert_null(worker->first);
	spec.container_spec = &container;
	assert_int_equal(worker_assign(worker, &all), 0);
	assert_non_null(worker->first);
}

/* Containers of the node's own are no leader's to remove. */
static void its_own_stay(void **state)
{
	const struct task *own = bed_own("c1");

	(void)state;
	assert_int_equal(assign("a", RUN, 0, true), 0);
	assert_false(own->removed);
	assert_int_equal(
	    worker_set_node(worker, NULL, NULL, (struct in_addr){0}, (struct in_addr){0}), 0);
	assert_false(own->removed);
	assert_true(task_find(worker, "a")->removed);
}

/* Earlier releases took the option, and did nothing about it. Said once. */
static void a_network_that_is_not_encrypted(void **state)
{
	static const struct {
		const char *key, *value;
		bool said;
	} cases[] = {{"encrypted", "", true},
		     {"encrypted", "true", true},
		     {"encrypted", NULL, true},
		     {"encrypted", "false", false},
		     {"mtu", "1400", false}};
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;
	Fl__Network network = FL__NETWORK__INIT, *list[] = {&network};
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Driver driver = FL__DRIVER__INIT;
	Fl__KeyValue option = FL__KEY_VALUE__INIT, *options[] = {&option};
	char id[] = "n0";

	(void)state;
	network.id = id;
	network.spec = &spec;
	spec.name = text("back");
	spec.driver_configuration = &driver;
	driver.options = options;
	driver.n_options = 1;
	all.networks = list;
	all.n_networks = 1;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		id[1]++;
		option.key = text(cases[i].key);
		option.value = text(cases[i].value);
		assert_int_equal(worker_assign(worker, &all), 0);
		assert_int_equal(bed_has("say warning: network back is not encrypted"), cases[i].said);
		assert_non_null(message_files_find(&worker->networks, id));
		bed_forget();
		assert_int_equal(worker_assign(worker, &all), 0);
		bed_asked("");
	}
}

static struct in_addr address(unsigned int last)
{
	return (struct in_addr){htonl(0xc0000200U + last)};
}

/* Tasks that another cluster gave end; whoever leads now hears of the others. */
static void another_cluster(void **state)
{
	struct task *task, *former;

	(void)state;
	bed.order.task.node_id = text("n0");
	former = bed_task("a");
	bed.order.task.node_id = text("n1");
	task = bed_task("b");
	bed_run();
	bed_forget();
	bed.worker.options.dataplane_options.uplink = bed.worker.uplink;
	assert_int_equal(worker_set_node(worker, "n1", "host7", address(7), address(8)), 0);
	bed_asked("uplink .8; forward by up0; tunnel .8; node n1 .7");
	assert_true(former->removed);
	assert_false(task->removed);
	assert_string_equal(worker->hostname, "host7");
	assert_int_equal(worker->address.s_addr, address(8).s_addr);
	assert_true(worker->in_cluster);
	bed_run();
	assert_true(bed_has("b is RUNNING"));
	/* It leaves, and keeps its name. */
	bed_forget();
	assert_int_equal(worker_set_node(worker, NULL, NULL, address(0), address(0)), 0);
	assert_true(bed_has("tunnel .0; node none .0"));
	assert_false(bed_has("uplink"));
	assert_string_equal(worker->hostname, "host7");
	assert_false(worker->in_cluster);
	assert_true(task->removed);
	bed_fail("node n2", -ENOMEM);
	assert_int_equal(worker_set_node(worker, "n2", NULL, address(7), address(7)), -ENOMEM);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, bed_open, bed_close)
	const struct CMUnitTest tests[] = {
	    CASE(changes_and_the_whole),
	    CASE(one_that_ran_here_once),
	    CASE(who_has_missed_a_report),
	    CASE(what_tasks_need),
	    CASE(an_id_that_is_a_path),
	    CASE(what_is_no_task_of_this_node),
	    CASE(its_own_stay),
	    CASE(a_network_that_is_not_encrypted),
	    CASE(another_cluster),
	};

	return cmocka_run_group_tests_name("assign", tests, NULL, NULL);
}
