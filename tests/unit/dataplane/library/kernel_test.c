/* SPDX-License-Identifier: BSD-2-Clause */
/* The shared library with the real driver: traces, counters, and what it leaves alone in its caller's process. */
#include "tests/unit/dataplane/library/calls.h"

#include <arpa/inet.h>
#include <bpf/libbpf.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/dry_run.h"

#define PIN_DIR "/run/bpf/fairlead"
#define OUTPUT  "/run/output"

enum { FDS_MAX = 1024, PATIENCE_MS = 20000 };

static const struct fairlead_options options = {.size = sizeof(options), .mode = FAIRLEAD_MODE_TC, .pin_dir = PIN_DIR};
static struct fairlead *lb;
static int callers_prints;

static int callers_print(enum libbpf_print_level level, const char *format, va_list args)
{
	(void)level, (void)format, (void)args;
	return ++callers_prints;
}

static int count_inherited_fds(void)
{
	int count = 0;

	for (int fd = 0; fd < FDS_MAX; fd++)
		count += fcntl(fd, F_GETFD) == 0;
	return count;
}

static int start(void)
{
	const struct fairlead_node nodes[] = {NODE("a", "10.0.0.1"), NODE("b", "10.0.0.2")};
	const struct fairlead_address vips[] = {address("192.0.2.10")};
	const struct fairlead_settings settings = {
	    .size = sizeof(settings), .vips = vips, .vip_count = 1, .key = (const uint8_t *)"0123456789abcdef"};
	const struct fairlead_backend servers[] = {SERVER("10.0.0.11", .state = FAIRLEAD_DRAIN), SERVER("10.0.0.12"),
						   SERVER("10.0.0.13", .state = FAIRLEAD_FAILED),
						   SERVER("10.0.0.14", .flags = FAIRLEAD_BACKUP)};
	const struct fairlead_backend tasks[] = {SERVER("10.5.0.3", .node = "b", .state = FAIRLEAD_DRAIN),
						 SERVER("10.5.0.2", .node = "b")};
	const struct fairlead_backend local[] = {tasks[0], SERVER("10.5.0.4", .node = "a", .interface = "task0")};

	return fairlead_open(&options, &lb)
		   ?: fairlead_settings_set(lb, &settings)
		   ?: fairlead_nodes_set(lb, nodes, COUNT(nodes), "a")
		   ?: set_service(lb, "servers", 80, "scheduler=rr", servers, COUNT(servers))
		   ?: set_service(lb, "remote", 81, NULL, tasks, COUNT(tasks))
		   ?: set_service(lb, "local", 82, NULL, local, COUNT(local))
		   ?: fairlead_commit(lb);
}

static void it_leaves_the_process_alone(void **state)
{
	const int output = open(OUTPUT, O_WRONLY | O_CREAT, 0600), saved[] = {dup(STDOUT_FILENO), dup(STDERR_FILENO)};
	const int inherited = count_inherited_fds();
	struct sigaction before[SIGSYS] = {0}, after;
	int err;

	(void)state;
	for (int number = 1; number < SIGSYS; number++)
		sigaction(number, NULL, &before[number]);
	libbpf_set_print(callers_print);
	fflush(NULL);
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	err = start() ?: fairlead_work(lb);
	fflush(NULL);
	dup2(saved[0], STDOUT_FILENO);
	dup2(saved[1], STDERR_FILENO);
	WORKS(err);
	assert_string_equal(alone_read(OUTPUT), "");
	assert_int_equal(callers_prints, 0);
	assert_true(libbpf_set_print(callers_print) == callers_print);
	assert_true(waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD);
	assert_int_equal(count_inherited_fds(), inherited);
	for (int number = 1; number < SIGSYS; number++)
		assert_true(sigaction(number, NULL, &after) || after.sa_handler == before[number].sa_handler);
}

static void is_traced(const char *destination, uint16_t port, uint32_t decision, const char *service, int backend)
{
	const struct fairlead_packet packet = {.size = sizeof(packet),
					       .source = address("198.51.100.7"),
					       .destination = address(destination),
					       .source_port = 4000,
					       .destination_port = port};
	struct fairlead_trace_result result = {.size = sizeof(result)};

	WORKS(fairlead_trace(lb, &packet, &result));
	assert_int_equal(result.decision, decision);
	assert_string_equal(result.service ? result.service : "none", service);
	assert_int_equal(result.backend, backend);
	assert_string_not_equal(result.reason, "unknown");
}

static void traces(void **state)
{
	(void)state;
	is_traced("192.0.2.10", 80, FAIRLEAD_DECISION_FORWARD, "servers", 1);
	is_traced("192.0.2.10", 81, FAIRLEAD_DECISION_FORWARD, "remote", 1);
	is_traced("10.0.0.1", 82, FAIRLEAD_DECISION_FORWARD, "local", 1);
	is_traced("10.0.0.1", 83, FAIRLEAD_DECISION_PASS, "none", -1);
	is_traced("192.0.2.11", 80, FAIRLEAD_DECISION_PASS, "none", -1);
}

static void send_syn(uint16_t port)
{
	const struct sockaddr_ll peer = {.sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("peer0")};
	const struct trace syn = {.saddr_be = inet_addr("198.51.100.7"),
				  .daddr_be = inet_addr("192.0.2.10"),
				  .sport_be = htons(4000),
				  .dport_be = htons(port),
				  .protocol = IPPROTO_TCP,
				  .tcp_flags = LB_TCP_SYN};
	const int fd = socket(AF_PACKET, SOCK_RAW, 0);
	uint8_t frame[128] = {2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2};

	assert_true(sendto(fd, frame, trace_frame(frame, &syn), 0, (const struct sockaddr *)&peer, sizeof(peer)) > 0);
	close(fd);
}

static uint64_t count_packets(void)
{
	struct fairlead_reason reasons[256] = {{.size = sizeof(reasons[0])}};
	const int count = fairlead_node_counters(lb, reasons, COUNT(reasons));
	uint64_t sum = 0;

	assert_in_range(count, 64, COUNT(reasons));
	assert_int_equal(fairlead_node_counters(lb, NULL, 0), count);
	for (int i = 0; i < count; i++)
		sum += reasons[i].packets;
	return sum;
}

/* The traces before it have counted nothing. */
static void counters(void **state)
{
	static const char *const services[] = {"servers", "remote", "local"};
	const uint64_t before = count_packets();

	(void)state;
	for (size_t s = 0; s < COUNT(services); s++) {
		struct fairlead_counters each[3] = {{.size = sizeof(each[0])}, [2].packets = 77}, sum = {.size = sizeof(sum)};

		send_syn((uint16_t)(80 + s));
		for (int ms = 0; !sum.packets && ms < PATIENCE_MS; ms++, usleep(1000))
			WORKS(fairlead_service_counters(lb, services[s], &sum));
		assert_int_equal(sum.connections, 1);
		assert_int_equal(fairlead_backend_counters(lb, services[s], each, 2), s ? 2 : 4);
		assert_int_equal(each[0].packets, 0);
		assert_int_equal(each[1].packets, 1);
		assert_int_equal(each[1].bytes, 40);
		assert_int_equal(each[2].packets, 77);
	}
	assert_true(count_packets() >= before + COUNT(services));
	FAILS(fairlead_backend_counters(lb, "other", NULL, 0), ENOENT, "no committed service");
}

static void another_run_dir_is_no_way_in(void **state)
{
	struct fairlead_options other = options;
	struct fairlead *second;

	(void)state;
	other.run_dir = "/run/other";
	FAILS(fairlead_open(&other, &second), EBUSY, "another handle of libfairlead writes the tables");
}

static void close_keeps_and_detach_removes(void **state)
{
	(void)state;
	fairlead_close(lb);
	assert_int_equal(access(PIN_DIR "/maps", F_OK), 0);
	WORKS(fairlead_open(&options, &lb) ?: fairlead_detach(lb));
	assert_int_equal(access(PIN_DIR, F_OK), -1);
	FAILS(fairlead_node_counters(lb, NULL, 0), ENODATA, "no data plane");
	fairlead_close(lb);
	assert_int_equal(callers_prints, 0);
}

/* The records of version 1 keep their layout, which this relies on. So many make the table grow. */
static void flows_come_and_go(void **state)
{
	enum { FLOWS = 40000, AT_CLIENT_PORT = 79, AT_SOURCE_PORT = 83 };
	static struct fairlead_flow flows[FLOWS + 1];
	uint64_t cursor = 0;

	(void)state;
	assert_int_equal(fairlead_flows_export(lb, &cursor, flows, FLOWS), 1);
	for (uint16_t n = 0; n < (uint16_t)FLOWS; n++) {
		flows[n] = flows[0];
		memcpy(flows[n].bytes + AT_CLIENT_PORT, &(uint16_t){htons((uint16_t)(5000 + n))}, 2);
		memcpy(flows[n].bytes + AT_SOURCE_PORT, (uint16_t[]){n, htons(8080)}, 4);
	}
	assert_int_equal(fairlead_flows_import(lb, flows, FLOWS, 0), FLOWS);
	cursor = 0;
	assert_int_equal(fairlead_flows_export(lb, &cursor, flows, FLOWS + 1), FLOWS + 1);
	assert_int_equal(fairlead_flows_export(lb, &cursor, flows, 1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(it_leaves_the_process_alone),
					   cmocka_unit_test(traces),
					   cmocka_unit_test(counters),
					   cmocka_unit_test(flows_come_and_go),
					   cmocka_unit_test(another_run_dir_is_no_way_in),
					   cmocka_unit_test(close_keeps_and_detach_removes)};

	alone_enter();
	if (mkdir("/run/bpf", 0700) || mount("bpf", "/run/bpf", "bpf", 0, NULL) ||
	    system(MACHINE
		   "; ip link set eth0 address 02:00:00:00:00:01; ip link add task0 up type veth peer name task1; "
		   "ip link set task1 up; for n in 2 12; do ip neighbour add 10.0.0.$n lladdr 02:00:00:00:00:$n dev eth0; done"))
		return 1;
	return cmocka_run_group_tests_name("library_kernel", tests, NULL, NULL);
}
