// SPDX-License-Identifier: BSD-2-Clause
/*
 * libfairlead-agent with the real driver: small commits, restarts, and wrong arguments.
 * With the argument "cost" it prints what commits take, and tests nothing.
 */
#include "tests/unit/dataplane/library/calls.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/library/fairlead-agent.h"
#include "control/base/clock.h"

#define PIN_DIR "/run/bpf/fairlead"
#define SAVED   "/run/fairlead/committed"

enum { SERVICES = 3, SERVERS = 40, TRACES = 4 };

static const struct fairlead_options options = {.size = sizeof(options), .mode = FAIRLEAD_MODE_TC, .pin_dir = PIN_DIR};
static const char *const names[SERVICES] = {"a", "b", "c"};
static struct fairlead *lb;

static int set_up(void **state)
{
	(void)state;
	return fairlead_open(&options, &lb);
}

static int tear_down(void **state)
{
	(void)state;
	fairlead_detach(lb);
	fairlead_close(lb);
	return 0;
}

static struct fairlead_backend server(uint32_t number, uint32_t weight)
{
	return (struct fairlead_backend){
	    sizeof(struct fairlead_backend), {FAIRLEAD_IPV4, {10, 1, (uint8_t)(number >> 8), (uint8_t)number}}, .weight = weight};
}

static void restart(void)
{
	fairlead_close(lb);
	WORKS(fairlead_open(&options, &lb) ?: fairlead_restore(lb) ?: fairlead_commit(lb));
}

struct model {
	uint32_t weight[SERVICES][SERVERS], state[SERVICES][SERVERS]; /* weight 0: not listed */
};

static void reads_back(const struct model *wanted)
{
	struct model found = {0};

	for (int s = 0; s < SERVICES; s++) {
		struct fairlead_backend all[SERVERS] = {{.size = sizeof(*all)}};

		for (int i = fairlead_backends_get(lb, names[s], all, SERVERS); i-- > 0;) {
			found.weight[s][all[i].address.bytes[3]] = all[i].weight;
			found.state[s][all[i].address.bytes[3]] = all[i].state;
		}
	}
	assert_memory_equal(&found, wanted, sizeof(found));
}

static void trace(int service, int step, int32_t backends[TRACES])
{
	for (int i = 0; i < TRACES; i++) {
		const struct fairlead_packet packet = {sizeof(packet), address("198.51.100.1"), address("10.0.0.1"),
						       (uint16_t)(2000 + step * TRACES + i),
						       .destination_port = (uint16_t)(80 + service)};
		struct fairlead_trace_result result = {.size = sizeof(result)};

		WORKS(fairlead_trace(lb, &packet, &result));
		backends[i] = result.decision == FAIRLEAD_DECISION_FORWARD ? result.backend : -2;
	}
}

/* The tables' model is a commit without changes, which writes everything. */
static void seeded_history(void **state)
{
	unsigned int seed = (unsigned int)strtoul(getenv("FL_SEED") ?: "1", NULL, 10), forwarded = 0;
	struct model staged = {0}, committed = {0};

	(void)state;
	FAILS(fairlead_restore(lb), ENOENT, "no earlier handle");
	for (int s = 0; s < SERVICES; s++)
		WORKS(set_service(lb, names[s], (uint16_t)(80 + s), NULL, NULL, 0));
	WORKS(fairlead_commit(lb));
	for (int step = 0; step < 1200; step++) {
		const int s = rand_r(&seed) % SERVICES, n = rand_r(&seed) % (step < 600 ? 4 : SERVERS), event = rand_r(&seed) % 200;
		struct fairlead_backend b = server((uint32_t)n, 1U << rand_r(&seed) % 12);
		int32_t small[TRACES], whole[TRACES];

		if (event < 90) {
			b.state = staged.state[s][n] = event < 30 ? (uint32_t)event % 4 : FAIRLEAD_ACTIVE;
			staged.weight[s][n] = b.weight;
			WORKS(fairlead_backend_set(lb, names[s], &b));
		} else if (event < 130) {
			assert_int_equal(fairlead_backend_remove(lb, names[s], &b.address, 0), staged.weight[s][n] ? 0 : -ENOENT);
			staged.weight[s][n] = staged.state[s][n] = 0;
		} else if (event < 190) {
			WORKS(fairlead_commit(lb));
			committed = staged;
		} else if (event < 199) {
			b.address = address("10.0.0.1");
			WORKS(fairlead_backend_set(lb, names[s], &b));
			FAILS(fairlead_commit(lb), EINVAL, "makes a loop");
			staged = committed;
		} else {
			restart();
			staged = committed;
		}
		reads_back(&staged);
		if (event < 180)
			continue;
		trace(s, step, small);
		WORKS(fairlead_commit(lb));
		trace(s, step, whole);
		assert_memory_equal(small, whole, sizeof(small));
		forwarded += *small >= 0;
	}
	assert_true(forwarded > 20);
}

static const char file[] =
    "{\"key\": \"000102030405060708090a0b0c0d0e0f\", \"vips\": [\"192.0.2.10\"], // a pair\n"
    "\"nodes\": [{\"name\": \"n\", \"vtep\": \"10.0.0.1\"}, {\"name\": \"m\", \"vtep\": \"10.0.0.2\"}],"
    "\"services\": [{\"name\": \"a\", \"ports\": [{\"published\": 80, \"target\": 81}], \"scheduler\": \"wlc\","
    "\"allow\": [\"10.0.0.0/8\"], \"check\": {\"type\": \"tcp\"},"
    "\"backends\": [{\"address\": \"10.1.0.0\", \"check\": {\"port\": 9}},]}]}";

static void file_comes_back_after_a_torn_write(void **state)
{
	struct fairlead_settings settings = {.size = sizeof(settings)};
	struct fairlead_service service = {.size = sizeof(service)};
	struct fairlead_status status = {.size = sizeof(status)};
	struct fairlead_port port = {.size = sizeof(port)};
	struct fairlead_backend b = server(1, 5);
	struct stat saved;
	const char *text;

	(void)state;
	WORKS(fairlead_agent_stage_file(lb, file, strlen(file), "n") ?: fairlead_commit(lb));
	WORKS(fairlead_backend_set(lb, "a", &b) ?: fairlead_commit(lb));
	assert_false(stat(SAVED, &saved) || truncate(SAVED, saved.st_size - 1));
	restart();
	assert_int_equal(fairlead_backends_get(lb, "a", &b, 1), 1);
	assert_string_equal(b.check, "{\"port\":9}");
	assert_int_equal(fairlead_nodes_get(lb, NULL, 0, &text), 2);
	assert_string_equal(text, "n");
	assert_true(!fairlead_settings_get(lb, &settings) && settings.key[15] == 15 && settings.vips->bytes[0] == 192);
	assert_true(fairlead_services_get(lb, &service, 1) == 1 && strstr(service.options, "wlc") &&
		    service.allow->last.bytes[1] == 255);
	assert_true(fairlead_ports_get(lb, "a", &port, 1) == 1 && port.target == 81);
	assert_true(!fairlead_status_get(lb, &status) && status.hook == FAIRLEAD_MODE_TC && *status.hook_reason);
	assert_true(fairlead_agent_metrics(lb, 0, &text) > 0 && strstr(text, "_bucket{service=\"a\""));
	assert_true(fairlead_agent_metrics(lb, FAIRLEAD_NO_HISTOGRAMS, &text) > 0 && !strstr(text, "_bucket"));
}

/* That release's library wrote the file, for two services with two servers each. */
static void commit_of_9bc188d2_comes_back(void **state)
{
	struct fairlead_backend all[2] = {{.size = sizeof(*all)}};

	(void)state;
	assert_int_equal(system("cp '" FIXTURES "/9bc188d2.committed' " SAVED), 0);
	WORKS(fairlead_restore(lb));
	assert_int_equal(fairlead_backends_get(lb, "b", all, 2), 2);
	assert_int_equal(all[0].weight, 2);
	assert_null(all[0].name);
	assert_string_equal(all[1].check, "{\"port\":9}");
}

static bool is_forwarded(const char *client)
{
	const struct fairlead_packet packet = {sizeof(packet), address(client), address("10.0.0.1"), 4000, .destination_port = 80};
	struct fairlead_trace_result result = {.size = sizeof(result)};

	WORKS(fairlead_trace(lb, &packet, &result));
	return result.decision == FAIRLEAD_DECISION_FORWARD;
}

static void denied_clients_stay_out(void **state)
{
	const struct fairlead_backend one = server(1, 1), two = server(2, 1);
	const struct fairlead_port port = {.size = sizeof(port), .published = 80};
	struct fairlead_range denied;
	const struct fairlead_service service = {sizeof(service), "a", &port, 1, &one, 1, .deny = &denied, .deny_count = 1};

	(void)state;
	WORKS(fairlead_range_parse("198.51.100.2", &denied) ?: fairlead_service_set(lb, &service) ?: fairlead_commit(lb));
	WORKS(fairlead_range_parse("198.51.100.1", &denied) ?: fairlead_service_set(lb, &service) ?: fairlead_commit(lb));
	assert_true(!is_forwarded("198.51.100.1") && is_forwarded("198.51.100.2"));
	WORKS(fairlead_backend_set(lb, "a", &two) ?: fairlead_commit(lb));
	restart();
	assert_true(!is_forwarded("198.51.100.1") && is_forwarded("198.51.100.2"));
}

static void servers_by_name(void **state)
{
	struct fairlead_backend all[3] = {{.size = sizeof(*all), .name = "Pool.test"}, server(9, 1)};
	struct fairlead_counters counters[3] = {{.size = sizeof(*counters)}};
	struct fairlead_status status = {.size = sizeof(status)};
	int32_t chosen[TRACES];

	(void)state;
	alone_write("/run/hosts", "10.1.0.1 pool.test\n10.1.0.2 pool.test\n");
	assert_int_equal(mount("/run/hosts", "/etc/hosts", NULL, MS_BIND, NULL), 0);
	WORKS(set_service(lb, "a", 80, "scheduler=fo", all, 2));
	WORKS(fairlead_commit(lb));
	trace(0, 0, chosen);
	assert_int_equal(*chosen, 1);

	all[0].weight = 2;
	WORKS(fairlead_backend_set(lb, "a", &all[0]));
	WORKS(fairlead_commit(lb));
	restart();
	trace(0, 0, chosen);
	assert_int_equal(*chosen, 0);
	WORKS(fairlead_status_get(lb, &status));
	assert_int_equal(status.backends, 3);
	assert_int_equal(fairlead_backend_counters(lb, "a", counters, 3), 2);
	assert_int_equal(fairlead_backends_get(lb, "a", all, 3), 2);
	assert_string_equal(all[0].name, "pool.test");

	all[0].name = "10.1.0.1";
	FAILS(fairlead_backend_set(lb, "a", &all[0]), EINVAL, "backends[2].name: \"10.1.0.1\" is no name");
	all[1].name = "other.test";
	FAILS(fairlead_backend_set(lb, "a", &all[1]), EINVAL, "takes the place of the address");
	FAILS(fairlead_backend_remove_named(lb, "a", "pool.test", 81), ENOENT, "has no backend pool.test");
	FAILS(fairlead_backend_remove_named(lb, "a", NULL, 0), EINVAL, "name");
	WORKS(fairlead_backend_remove_named(lb, "a", "POOL.test", 0));
	WORKS(fairlead_commit(lb));
	WORKS(fairlead_status_get(lb, &status));
	assert_int_equal(status.backends, 1);
	assert_int_equal(umount("/etc/hosts"), 0);
}

static void options_of_servers_as_text(void **state)
{
	struct fairlead_service service = {.size = sizeof(service)};
	struct fairlead_backend all[] = {server(1, 1), server(2, 1)};

	(void)state;
	all[1].forward = FAIRLEAD_FORWARD_GUE;
	WORKS(set_service(lb, "a", 80, "on_down=reset scheduler=rr port_reuse=false gue_port=7000", all, 2));
	assert_int_equal(fairlead_services_get(lb, &service, 1), 1);
	assert_int_equal(service.flags, FAIRLEAD_RESET_ON_DOWN | FAIRLEAD_NO_PORT_REUSE);
	assert_int_equal(service.gue_port, 7000);
	assert_string_equal(service.options, "scheduler=rr");
	WORKS(set_service(lb, "a", 80, "udp_no_reply=true", all, 2));
	assert_int_equal(fairlead_services_get(lb, &service, 1), 1);
	assert_int_equal(service.flags, FAIRLEAD_UDP_NO_REPLY);
	FAILS(set_service(lb, "a", 80, "on_down=close", all, 2), EINVAL, "on_down: \"close\" is not known; use keep or reset");
	FAILS(set_service(lb, "a", 80, "gue_port=65536", all, 2), EINVAL, "is not a port; use 1 to 65535");
	FAILS(set_service(lb, "a", 80, "hairpin=true hairpin=false", all, 2), EINVAL, "is given twice");
	WORKS(set_service(lb, "a", 80, "hairpin=false", all, 2));
	FAILS(fairlead_commit(lb), EINVAL, "services[\"a\"].hairpin: applies only to");
}

/* A call with good arguments, and for each of them a wrong one. NULL is wrong too unless it is `optional`. */
struct argument {
	uintptr_t good, wrong;
	bool optional;
};
#define ARG(good, wrong)      {(uintptr_t)(good), (uintptr_t)(wrong), false}
#define OPTIONAL(good, wrong) {(uintptr_t)(good), (uintptr_t)(wrong), true}
#define POINTER(good)         ARG(good, 0)
#define NUMBER(good)          OPTIONAL(good, 0)
#define SIZED(good)           ARG(&(good), sizeless)
#define TRY(function, ...)    try_arguments(#function, (void (*)(void))fairlead_##function, (struct argument[4]){__VA_ARGS__})

__attribute__((no_sanitize("undefined"))) static void try_arguments(const char *name, void (*function)(void),
								    const struct argument *all)
{
	for (int turn = 0; turn < 2 * 4; turn++) {
		uintptr_t a[] = {all[0].good, all[1].good, all[2].good, all[3].good};
		const struct argument *one = &all[turn / 2];

		a[turn / 2] = turn % 2 ? one->wrong : 0;
		if ((turn % 2 ? one->wrong : one->good && !one->optional) &&
		    ((int (*)(uintptr_t, uintptr_t, uintptr_t, uintptr_t))function)(a[0], a[1], a[2], a[3]) >= 0)
			fail_msg("fairlead_%s takes a wrong argument %d", name, turn / 2 + 1);
	}
}

static void wrong_arguments_change_nothing(void **state)
{
	static const uint64_t sizeless[64];
	const struct fairlead_address af_inet = {AF_INET, {10, 1, 0, 0}};
	const struct fairlead_packet packet = {sizeof(packet), address("198.51.100.1"), address("10.0.0.1"), 9,
					       .destination_port = 80};
	const struct fairlead_node node = NODE("n", "10.0.0.1");
	const struct fairlead_options user = {
	    sizeof(user), FAIRLEAD_MODE_IN_PROCESS, .addresses = &node.vtep, .address_count = 1, .mac = {2}, .mtu = 1500};
	const struct argument handle = POINTER(lb), name = ARG("a", "z");
	struct fairlead_backend b = server(0, 7);
	struct fairlead_frame frame = {.verdict = FAIRLEAD_SEND};
	uint64_t out[64] = {sizeof(out)}, room[64] = {0};
	struct fairlead_range range;
	struct fairlead *other;

	(void)state;
	WORKS(set_service(lb, "a", 80, NULL, &b, 1));
	WORKS(fairlead_commit(lb));
	WORKS(fairlead_open(&user, &other));
	WORKS(fairlead_range_parse("0.0.0.0/0", &range));
	b.weight = 8;
	TRY(address_parse, ARG("10.0.0.1", "x"), POINTER(room));
	TRY(range_parse, ARG("10.0.0.1", "x"), POINTER(room));
	TRY(open, OPTIONAL(&user, sizeless), POINTER(room));
	TRY(detach, ARG(lb, other));
	TRY(settings_set, handle, SIZED(out));
	TRY(nodes_set, handle, SIZED(node), OPTIONAL(1, -1), OPTIONAL("n", "z"));
	TRY(service_set, handle, SIZED(out));
	TRY(service_remove, handle, name);
	TRY(services_clear, handle);
	TRY(backend_set, handle, name, SIZED(b));
	TRY(backend_remove, handle, name, ARG(&b.address, &af_inet), OPTIONAL(0, 99));
	TRY(restore, ARG(lb, lb));
	TRY(settings_get, handle, SIZED(out));
	TRY(nodes_get, handle, SIZED(out), NUMBER(1));
	TRY(services_get, handle, SIZED(out), NUMBER(1));
	TRY(ports_get, handle, name, SIZED(out), NUMBER(1));
	TRY(backends_get, handle, name, SIZED(out), NUMBER(1));
	TRY(commit, handle);
	TRY(check, handle);
	TRY(fd, handle);
	TRY(work, handle);
	TRY(status_get, handle, SIZED(out));
	TRY(node_counters, handle, SIZED(out), NUMBER(1));
	TRY(backend_counters, handle, name, SIZED(out), NUMBER(1));
	TRY(service_counters, handle, name, SIZED(out));
	TRY(trace, handle, SIZED(packet), SIZED(out));
	TRY(flows_export, handle, POINTER(room), POINTER(out), ARG(1, 0));
	TRY(flows_import, handle, ARG(out, sizeless), OPTIONAL(1, -1));
	TRY(next_hop_set, ARG(other, lb), SIZED(range), OPTIONAL(user.mac, sizeless));
	TRY(next_hop_remove, ARG(other, lb), SIZED(range));
	TRY(worker_open, ARG(other, lb), POINTER(room));
	TRY(split, SIZED(frame), SIZED(frame));
	TRY(agent_stage_file, handle, POINTER(file), ARG(strlen(file), 9), ARG("n", "z"));
	TRY(agent_metrics, ARG(lb, other), OPTIONAL(0, 2), POINTER(room));
	fairlead_abort(NULL);
	fairlead_close(NULL);
	fairlead_worker_close(NULL);
	fairlead_burst(NULL, &frame, 1);
	assert_int_equal(frame.verdict, FAIRLEAD_PASS);
	assert_string_equal(fairlead_address_format(NULL, NULL), "");
	assert_non_null(fairlead_reason_name(UINT32_MAX));

	b.address = af_inet;
	FAILS(fairlead_backend_set(lb, "a", &b), EINVAL, "not AF_INET");
	FAILS(fairlead_service_remove(other, "z"), ENOENT, "no staged service");
	assert_non_null(strstr(fairlead_error(lb), "not AF_INET"));
	reads_back(&(struct model){.weight = {{7}}});
	assert_int_equal(fairlead_nodes_get(lb, NULL, 0, NULL), 0);
	fairlead_close(other);
}

static void helper_does_not_keep_the_lock(void **state)
{
	int ends[2], status;

	(void)state;
	WORKS(fairlead_commit(lb));
	fairlead_close(lb);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
	if (!fork()) {
		const int err = fairlead_open(&options, &lb);

		_exit(fork() ? err != 0 : close(ends[0]) || write(ends[1], "", 1) < 0 || read(ends[1], &status, 1));
	}
	assert_true(wait(&status) > 0 && !status && read(ends[0], &status, 1) == 1);
	WORKS(fairlead_open(&options, &lb));
	close(ends[0]);
	close(ends[1]);
}

static void protect_sysctls(void)
{
	assert_false(mount("/proc/sys", "/proc/sys", NULL, MS_BIND, NULL) ||
		     mount(NULL, "/proc/sys", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL));
}

static void read_only_sysctls(void **state)
{
	const struct fairlead_backend b = server(0, 1);

	(void)state;
	assert_int_equal(system("echo 0 > /proc/sys/net/ipv4/conf/eth0/forwarding"), 0);
	protect_sysctls();
	FAILS(set_service(lb, "a", 80, NULL, &b, 1) ?: fairlead_commit(lb), EROFS, "eth0/forwarding");
	assert_int_equal(access(PIN_DIR, F_OK), -1);
	assert_false(umount("/proc/sys") || system("echo 1 > /proc/sys/net/ipv4/conf/eth0/forwarding"));
	protect_sysctls();
	WORKS(set_service(lb, "a", 80, NULL, &b, 1) ?: fairlead_commit(lb));
	assert_int_equal(umount("/proc/sys"), 0);
}

static int compare_times(const void *a, const void *b)
{
	return (int)((*(const int64_t *)a - *(const int64_t *)b) / NS_PER_US);
}

static double median_ms(uint32_t services, bool adds)
{
	int64_t times[51];
	char name[16];

	for (uint32_t i = 0; i < COUNT(times); i++) {
		const struct fairlead_backend b = server(adds ? 20000 + i : i * 37 % services * 10, 2 + i);

		snprintf(name, sizeof(name), "s%u", i * 37 % services);
		usleep(20000);
		WORKS(fairlead_work(lb));
		times[i] = -clock_steady_ns();
		WORKS(fairlead_backend_set(lb, name, &b) ?: fairlead_commit(lb));
		times[i] += clock_steady_ns();
	}
	qsort(times, COUNT(times), sizeof(*times), compare_times);
	const int64_t median = times[COUNT(times) / 2];

	return (double)median / 1e6;
}

static void print_cost(uint32_t services, const char *scheduler)
{
	const int64_t began_ms = clock_steady_ms();
	struct fairlead_backend all[10];
	char name[16];

	WORKS(set_up(NULL));
	for (uint32_t s = 0; s < services; s++) {
		for (uint32_t i = 0; i < COUNT(all); i++)
			all[i] = server(s * 10 + i, 1);
		snprintf(name, sizeof(name), "s%u", s);
		WORKS(set_service(lb, name, (uint16_t)(2000 + s), scheduler, all, COUNT(all)));
	}
	WORKS(fairlead_commit(lb));
	printf("%4u services, %s: first commit %d ms, ", services, scheduler, (int)(clock_steady_ms() - began_ms));
	printf("one weight %.2f ms, ", median_ms(services, false));
	printf("one more server %.2f ms\n", median_ms(services, true));
	tear_down(NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {TEST(seeded_history),
					   TEST(file_comes_back_after_a_torn_write),
					   TEST(wrong_arguments_change_nothing),
					   TEST(helper_does_not_keep_the_lock),
					   TEST(commit_of_9bc188d2_comes_back),
					   TEST(servers_by_name),
					   TEST(denied_clients_stay_out),
					   TEST(options_of_servers_as_text),
					   TEST(read_only_sysctls)};

	alone_enter();
	if (mkdir("/run/bpf", 0700) || mount("bpf", "/run/bpf", "bpf", 0, NULL) ||
	    system(MACHINE "; ip neighbour add 10.0.0.254 lladdr 02:00:00:00:00:fe dev eth0"))
		return 1;
	if (argc < 2 || strcmp(argv[1], "cost") != 0)
		return cmocka_run_group_tests_name("library_changes", tests, NULL, NULL);
	for (int round = 0; round < 8; round++)
		print_cost(round % 2 ? 1000 : 10, round & 2 ? "scheduler=wlc" : "scheduler=mh");
	return 0;
}
