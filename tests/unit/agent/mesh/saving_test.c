/* SPDX-License-Identifier: BSD-2-Clause */
/* A disk that is slow or refuses, and a data plane that hangs, as systemd sees it. */
#include "tests/unit/agent/mesh/noted.h"

#include <poll.h>
#include <stdatomic.h>
#include <sys/un.h>

#include "control/base/clock.h"
#include "control/base/notify.h"
#include "control/base/watchdog.h"

enum { PERIOD_MS = 20, SILENCE_MS = 500, PATIENCE_MS = 20000 };

static atomic_bool disk_hangs;
static uint64_t acknowledged;
static int disk_error;

static int follow(void *context, const struct mesh_state *state, const struct mesh_self *self, const char *uplink)
{
	(void)context, (void)state, (void)self, (void)uplink;
	return 0;
}

static void plan(void *context, struct dp_plan *to)
{
	(void)context, (void)to;
}

static void ignore(void *context)
{
	(void)context;
}

static int save(void *context)
{
	(void)context;
	while (disk_hangs)
		poll(NULL, 0, 1);
	return 0;
}

static void saved(void *context, const struct mesh_mark *mark, const struct error *error)
{
	(void)context;
	acknowledged = mark->version;
	disk_error = error->code;
}

static void enter(void)
{
	acknowledged = 0;
	mesh_apply_set_director(mesh, &(struct mesh_director){.follow = follow,
							      .plan = plan,
							      .applied = ignore,
							      .save = save,
							      .saved = saved,
							      .close = ignore,
							      .context = &loop});
	mesh_apply_set_node(mesh, "n1", vtep);
}

static void await_answer(int error)
{
	const int64_t until_ms = clock_steady_ms() + PATIENCE_MS;

	while (acknowledged != mesh_apply_version(mesh) || disk_error != error) {
		assert_true(clock_steady_ms() < until_ms);
		uv_run(&loop, UV_RUN_ONCE);
	}
}

static void test_only_the_answer_waits_for_the_disk(void **state)
{
	(void)state;
	enter();
	disk_hangs = true;
	hear();
	run_task("b", "n2");
	hear();
	disk_hangs = false;
	assert_int_equal(plane.applied, 2);
	assert_int_equal(acknowledged, 0);
	await_answer(0);
}

static void test_refused_change_takes_force_and_is_saved_later(void **state)
{
	char obstacle[128];

	(void)state;
	snprintf(obstacle, sizeof(obstacle), "%s/mesh.new", folder);
	assert_int_equal(mkdir(obstacle, 0700), 0);
	enter();
	assert_heard("web");
	await_answer(-EISDIR);
	assert_int_equal(rmdir(obstacle), 0);
	await_answer(0);
	close_mesh();
	open_mesh();
	assert_int_equal(mesh_apply_version(mesh), acknowledged);
}

static int start_watchdog(void)
{
	const struct sockaddr_un address = {AF_UNIX, "\0systemd"};
	const int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
	char period_us[16];

	assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(sa_family_t) + strlen("@systemd")), 0);
	snprintf(period_us, sizeof(period_us), "%d", PERIOD_MS * 1000);
	setenv("NOTIFY_SOCKET", "@systemd", 1);
	setenv("WATCHDOG_USEC", period_us, 1);
	notify_open();
	assert_int_equal(watchdog_start(), 0);
	return fd;
}

static bool is_fed(int systemd, int within_ms)
{
	char message[32];

	return poll(&(struct pollfd){systemd, POLLIN, 0}, 1, within_ms) == 1 && read(systemd, message, sizeof(message)) > 0;
}

static void test_watchdog_bears_a_long_apply_but_no_endless_one(void **state)
{
	const int systemd = start_watchdog();
	const int64_t start_ms = clock_steady_ms();

	(void)state;
	enter();
	plane.gated = true;
	hear_out();
	uv_run(&loop, UV_RUN_NOWAIT);
	while (is_fed(systemd, SILENCE_MS))
		assert_true(clock_steady_ms() < start_ms + PATIENCE_MS);
	assert_true(clock_steady_ms() >= start_ms + PERIOD_MS * WATCHDOG_LONG_WORK / WATCHDOG_FEEDS);
	uv_sem_post(&plane.gate);
	turn();
	assert_true(is_fed(systemd, PATIENCE_MS));
	close(systemd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_only_the_answer_waits_for_the_disk, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_refused_change_takes_force_and_is_saved_later, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_watchdog_bears_a_long_apply_but_no_endless_one, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
