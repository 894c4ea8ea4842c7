// SPDX-License-Identifier: BSD-2-Clause
/*
 * Kills the daemon at each point of an exchange of programs, against the model of traffic.h.
 *
 * Each daemon is a child process, and lives one step longer than the one before, whose remains it finds. A step is any
 * change to a pin, a program array, a filter or the XDP link. Connections open and talk after each step and each death.
 */
#include "tests/unit/dataplane/kernel/traffic.h"

#include <bpf/bpf.h>
#include <dirent.h>
#include <stdlib.h>

#include "dataplane/machine/grace.h"

enum { KILLED = 9, STEPS_LEAST = 8, STAGE_ARRAYS_MAX = 4 };

static uint32_t steps_left; /* 0: the daemon lives, and nothing is watched */

static void some_traffic(void)
{
	open_connection(TASKS_PORT);
	open_connection(SERVERS_PORT);
	for (uint32_t i = 0; i < traffic->count; i++)
		talk(&traffic->connections[i], false);
	check_counters();
}

static void at_step(void)
{
	const uint32_t left = steps_left;
	const int saved = errno;

	if (left == 1)
		_exit(KILLED);
	if (!left)
		return;
	steps_left = 0;
	some_traffic();
	steps_left = left - 1;
	errno = saved;
}

static bool is_program_array(int fd)
{
	struct bpf_map_info info = {0};

	return !bpf_obj_get_info_by_fd(fd, &info, &(uint32_t){sizeof(info)}) && info.type == BPF_MAP_TYPE_PROG_ARRAY;
}

#define AFTER(name, is_step, parameters, arguments)         \
	int __real_##name parameters;                       \
	int __wrap_##name parameters;                       \
	int __wrap_##name parameters                        \
	{                                                   \
		const int result = __real_##name arguments; \
                                                            \
		if (!result && (is_step))                   \
			at_step();                          \
		return result;                              \
	}
AFTER(bpf_obj_pin, true, (int fd, const char *path), (fd, path))
AFTER(unlinkat, true, (int folder, const char *name, int flags), (folder, name, flags))
AFTER(bpf_map_update_elem, is_program_array(fd), (int fd, const void *key, const void *value, __u64 flags), (fd, key, value, flags))
AFTER(bpf_tc_attach, true, (const struct bpf_tc_hook *hook, struct bpf_tc_opts *options), (hook, options))
AFTER(bpf_link_update, true, (int link, int program, const struct bpf_link_update_opts *options), (link, program, options))

__attribute__((noreturn)) static void be_daemon(enum dp_uplink_mode mode, uint32_t steps)
{
	struct dp_port published[2] = {{.protocol = IPPROTO_TCP, .published = TASKS_PORT, .target = TARGET},
				       {.protocol = IPPROTO_TCP, .published = SERVERS_PORT, .target = TARGET}};
	struct director_server servers[2];
	struct dp_backend tasks[2];
	struct dp_service both[2] = {
	    {.name = "tasks", .ports = &published[0], .port_count = 1, .backends = tasks, .backend_count = 2},
	    {.name = "servers", .ports = &published[1], .port_count = 1, .servers = servers, .server_count = 2}};

	setenv("CMOCKA_TEST_ABORT", "1", 1);
	steps_left = steps;
	open_node((struct dp_options){.uplink = "up0", .uplink_mode = mode, .servers = true, .grows = true}, NULL);
	traffic_backends(tasks, servers);
	both[1].balancing.scheduler = BALANCING_RR;
	mesh.services = both;
	mesh.service_count = 2;
	apply();
	_exit(0);
}

/* False: it has lived to its end. */
static bool kill_daemon_after(enum dp_uplink_mode mode, uint32_t steps)
{
	const pid_t daemon = fork();
	int status;

	if (!daemon)
		be_daemon(mode, steps);
	assert_int_equal(waitpid(daemon, &status, 0), daemon);
	assert_true(!status || (WIFEXITED(status) && WEXITSTATUS(status) == KILLED));
	grace_wait(); /* the kernel empties an array in the background */
	return status;
}

static uint32_t count_stage_arrays(void)
{
	DIR *folder = opendir(PINS "/stages");
	uint32_t count = 0;

	assert_non_null(folder);
	for (const struct dirent *e; (e = readdir(folder));)
		count += e->d_name[0] != '.';
	closedir(folder);
	return count;
}

static void no_connection_notices(enum dp_uplink_mode mode)
{
	uint32_t steps = 1;

	traffic_begin();
	assert_false(kill_daemon_after(mode, 0));
	wire_forget();
	some_traffic();
	for (; kill_daemon_after(mode, steps); steps++) {
		some_traffic();
		assert_in_range(count_stage_arrays(), 1, STAGE_ARRAYS_MAX);
	}
	some_traffic();
	assert_true(steps > STEPS_LEAST);
	assert_int_equal(count_stage_arrays(), 1);
	print_message("%u kills, %u connections\n", steps - 1, traffic->count);
}

static void test_with_tc(void **state)
{
	(void)state;
	no_connection_notices(DP_UPLINK_TC);
}

static void test_with_xdp(void **state)
{
	(void)state;
	no_connection_notices(DP_UPLINK_XDP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(test_with_tc, teardown),
					   cmocka_unit_test_teardown(test_with_xdp, teardown)};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
