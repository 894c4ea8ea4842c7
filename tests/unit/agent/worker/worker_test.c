/* SPDX-License-Identifier: BSD-2-Clause */
/* A worker is opened and closed as the daemon does it, in a machine of its own; it has no data plane. */
#include "agent/worker/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/alone.h"

static uv_loop_t loop;
static struct worker *worker;
static struct worker_options options;
static char folder[64], state_folder[80], run_folder[80], said[512];
static struct error error;
static unsigned int closed;

static void say(void *context, const char *line)
{
	(void)context;
	snprintf(said + strlen(said), sizeof(said) - strlen(said), "%s\n", line);
}

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/worker-test-XXXXXX");
	if (!mkdtemp(folder) || uv_loop_init(&loop))
		return -1;
	snprintf(state_folder, sizeof(state_folder), "%s/state", folder);
	snprintf(run_folder, sizeof(run_folder), "%s/run", folder);
	options = (struct worker_options){.loop = &loop,
					  .state = state_folder,
					  .run = run_folder,
					  .crun = "/bin/false",
					  .shim = "/bin/false",
					  .cgroup_parent = "/fairlead-test",
					  .dataplane_options.uplink = "lo",
					  .events = {.said = say}};
	said[0] = '\0';
	closed = 0;
	worker = NULL;
	return mkdir(state_folder, 0700) || mkdir(run_folder, 0700);
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return uv_loop_close(&loop) || system(command);
}

static void note_closed(void *context)
{
	assert_ptr_equal(context, folder);
	closed++;
}

static void open_worker(void)
{
	assert_int_equal(worker_open(&options, &worker, &error), 0);
}

static void close_worker(void)
{
	closed = 0;
	worker_close(worker, note_closed, folder);
	assert_int_equal(closed, 0); /* from the loop */
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_int_equal(closed, 1);
}

static bool is_folder(const char *name)
{
	struct stat found;
	char path[160];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	return !stat(path, &found) && S_ISDIR(found.st_mode);
}

static void where_things_are(void **state)
{
	(void)state;
	open_worker();
	assert_true(is_folder("state/images") && is_folder("state/tasks") &&
		    is_folder("state/worker/tasks"));
	assert_true(is_folder("run/netns") && is_folder("run/memory/files"));
	assert_true(is_folder("run/memory/secrets") && is_folder("run/memory/configs") &&
		    is_folder("run/memory/networks"));
	assert_string_equal(worker_volumes(worker) + strlen(state_folder), "/volumes");
	assert_non_null(worker_runtime(worker));
	assert_non_null(worker_images(worker));
	assert_non_null(worker_jobs(worker));
	assert_string_equal(said, "");
	close_worker();
}

static void note_network(void *context, const Fl__Network *network)
{
	strcat(context, network->id);
}

static void note_task(void *context, const Fl__Task *task)
{
	snprintf(context, 64, "%s", task->id);
	assert_int_equal(task->status->state, FL__TASK_STATE__SHUTDOWN);
}

/* It goes on with what it was told, after its own restart. */
static void what_it_was_told(void **state)
{
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;
	Fl__Network network = FL__NETWORK__INIT, *networks[] = {&network};
	Fl__Task task = FL__TASK__INIT, *tasks[] = {&task};
	char text[64] = "";

	(void)state;
	network.id = (char *)(uintptr_t) "n1";
	task.id = (char *)(uintptr_t) "t1";
	task.has_desired_state = true;
	task.desired_state = FL__TASK_STATE__SHUTDOWN;
	all.networks = networks;
	all.tasks = tasks;
	all.n_networks = all.n_tasks = 1;
	open_worker();
	assert_int_equal(worker_assign(worker, &all), 0);
	while (!worker->first->told)
		uv_run(&loop, UV_RUN_ONCE);
	close_worker();
	open_worker();
	worker_each_network(worker, note_network, text);
	assert_string_equal(text, "n1");
	worker_each_task(worker, note_task, text);
	assert_string_equal(text, "t1");
	close_worker();
}

/* A task that ran before has links: the rules for it are looked after from the beginning. */
static void what_another_left(void **state)
{
	Fl__Assignments all = FL__ASSIGNMENTS__INIT;
	Fl__NetworkAttachment attachment = FL__NETWORK_ATTACHMENT__INIT,
			      *attachments[] = {&attachment};
	Fl__Task task = FL__TASK__INIT, *tasks[] = {&task};
	char *address = (char *)(uintptr_t) "172.17.0.9/16", path[96];

	(void)state;
	attachment.network_id = (char *)(uintptr_t)LOCAL_NETWORK;
	attachment.addresses = &address;
	attachment.n_addresses = 1;
	task.id = (char *)(uintptr_t) "t1";
	task.has_desired_state = true;
	task.desired_state = FL__TASK_STATE__SHUTDOWN;
	task.networks_attachments = attachments;
	task.n_networks_attachments = 1;
	all.tasks = tasks;
	all.n_tasks = 1;
	open_worker();
	assert_false(worker->outside.wanted);
	assert_int_equal(worker_assign(worker, &all), 0);
	while (!worker->first->told)
		uv_run(&loop, UV_RUN_ONCE);
	close_worker();
	snprintf(path, sizeof(path), "%s/netns/t1", run_folder);
	assert_int_equal(mkdir(path, 0700), 0);
	open_worker();
	assert_true(worker->outside.wanted);
	close_worker();
	rmdir(path);
}

static void note_problem(void *context, const char *text)
{
	snprintf(context, 512, "%s", text);
}

static void what_is_wrong_with_it(void **state)
{
	char text[512] = "";

	(void)state;
	open_worker();
	worker_each_problem(worker, note_problem, text);
	assert_string_equal(text, "");
	assert_string_equal(worker_data_plane(worker), "");
	assert_null(worker_mesh(worker));
	assert_int_equal(worker_dns_counters(worker).own, 0);
	strcpy(worker->outside.problem, "no nft");
	worker_each_problem(worker, note_problem, text);
	assert_string_equal(text, "tasks have no way out of this node: no nft");
	close_worker();
}

/* Each is closed with what had been opened before it. */
static void folders_that_cannot_be_had(void **state)
{
	static const char *const names[] = {"state/images", "state/worker", "state/tasks",
					    "state/worker/tasks", "run/memory"};

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		char path[160], command[640];
		FILE *file;

		snprintf(path, sizeof(path), "%s/%s", folder, names[i]);
		snprintf(command, sizeof(command),
			 "rm -rf %s/* && mkdir -p %s && rmdir %s && mkdir -p %s %s", folder, path,
			 path, state_folder, run_folder);
		assert_int_equal(system(command), 0);
		file = fopen(path, "w");
		assert_non_null(file);
		fclose(file);
		error = (struct error){0};
		worker = NULL;
		assert_true(worker_open(&options, &worker, &error) < 0);
		assert_null(worker);
		assert_non_null(strstr(error.message, folder));
		uv_run(&loop, UV_RUN_DEFAULT);
	}
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(where_things_are),      CASE(what_it_was_told),           CASE(what_another_left),
	    CASE(what_is_wrong_with_it), CASE(folders_that_cannot_be_had),
	};

	alone_enter();
	return cmocka_run_group_tests_name("worker", tests, NULL, NULL);
}
