/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * fairlead-dpdk itself, on the uplink of wire.h by AF_XDP, with frames by hand: fairlead-dpdk.c,
 * device.c, resolve.c, telemetry.c. The program's path is the first argument.
 */
#include "tests/unit/bpf/wire_rate.h"

#include <limits.h>
#include <rte_build_config.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/un.h>

static char *program;
static char run_dir[32];
static char cores[32]; /* "": its own choice */

static int start(void **state)
{
	char *const more[] = {(char *)"--idle", (char *)"20", *cores ? cores : NULL, NULL};
	const struct dp_options options = {.uplink = "up0",
					   .run_dir = run_dir,
					   .dpdk_program = program,
					   .dpdk_arguments = more,
					   .flows = 1024,
					   .slots = 1 << 16,
					   .backends = 1024};
	struct dp_applied applied;
	struct error error = {0};

	(void)state;
	snprintf(run_dir, sizeof(run_dir), "/tmp/fl-dpdk-XXXXXX");
	if (!mkdtemp(run_dir) || dataplane_dpdk.open(&options, &dp, &error)) {
		print_error("%s\n", error.message);
		return -1;
	}
	tell();
	if (dataplane_dpdk.apply(dp, &told.mesh, &applied, &error))
		fail_msg("%s", error.message);
	return 0;
}

static int end(void **state)
{
	static const char *const files[] = {"dpdk.state", "dpdk.log"};
	struct error error = {0};
	char path[PATH_MAX];
	int err;

	(void)state;
	dataplane_dpdk.close(dp);
	err = dataplane_dpdk.detach(NULL, run_dir, &error);
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", run_dir, files[i]);
		unlink(path);
	}
	return err ? err : rmdir(run_dir);
}

static struct dp_dpdk counted(void)
{
	struct error error = {0};
	struct dp_view *view;
	struct dp_dpdk now = {0};

	assert_int_equal(dp_view_open(NULL, run_dir, &view, &error), 0);
	assert_true(dp_view_dpdk(view, &now));
	dp_view_close(view);
	return now;
}

/* A frame is counted after it has left, or has begun to wait: later than the test may see it. */
static struct dp_dpdk counted_once(uint64_t sent, uint64_t waited)
{
	struct dp_dpdk now = counted();

	for (int i = 0; i < 5000 && (now.sent < sent || now.waited < waited); i++) {
		usleep(1000);
		now = counted();
	}
	assert_int_equal(now.sent, sent);
	assert_int_equal(now.waited, waited);
	return counted();
}

static void it_says_what_it_runs_on(void **state)
{
	const struct dp_dpdk now = counted();
	char words[80];

	(void)state;
	assert_int_equal(now.lcore_count, 1);
	snprintf(words, sizeof(words), "AF_XDP, 1 queue, CPU %u, MTU ", now.lcores[0].cpu);
	assert_int_equal(strncmp(now.description, words, strlen(words)), 0);
	assert_non_null(strstr(now.description, ", no hugepages"));
	assert_non_null(strstr(dataplane_dpdk.describe(dp), now.description));
}

/* What the kernel would do with it, and the kernel does not. */
static void published_traffic_for_another_node_is_its_own(void **state)
{
	struct packet_spec s = from_client(false);
	const struct dp_dpdk before = counted();
	struct dp_dpdk after;
	struct packet p;

	(void)state;
	s.dport = WEB + FAR;
	for (int i = 0; i < 3; i++) {
		send_spec(OUTSIDE, &s);
		wire_take(OUTSIDE, &p, NULL);
		assert_tunnelled(&p, &s);
	}
	after = counted_once(before.sent + 3, before.waited);
	assert_int_equal(after.received - before.received, 3);
	assert_int_equal(after.lost, 0);
	assert_int_equal(after.lcores[after.lcore_count - 1].received, after.received);
}

static void it_limits_the_rate_by_the_kernels_token_buckets(void **state)
{
	const uint64_t received = counted().received;

	(void)state;
	assert_rate_is_limited(&dataplane_dpdk, run_dir, FAR);
	assert_true(counted().received > received);
}

static void send_return(uint32_t client, struct packet *sent)
{
	uint8_t dst[6], src[6];
	const struct packet_spec s = {.saddr = NODE_ADDR(0),
				      .daddr = client,
				      .sport = WEB + FAR,
				      .dport = 40000,
				      .payload = 40};
	const struct tunnel_spec t = {.saddr = NODE_VTEP(1),
				      .daddr = NODE_VTEP(0),
				      .vni = NODE_VNI,
				      .inner_dst = mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(0)),
				      .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(1))};
	struct packet p;

	packet_build(&p, &s);
	*sent = p;
	packet_tunnel(&p, &t);
	wire_send(OUTSIDE, &p, NULL);
}

static void assert_returned(const struct packet *sent, const uint8_t *mac)
{
	struct packet copy = *sent, p;

	wire_take(OUTSIDE, &p, NULL);
	assert_macs(&p, mac, packet_mac_node);
	assert_int_equal(p.length, sent->length);
	assert_memory_equal(packet_at(&p, 14), packet_at(&copy, 14), sent->length - 14);
}

/* A client beside the node, of whom nothing is known yet: its answers wait until it is. */
static void answers_wait_until_the_client_is_found(void **state)
{
	static const uint8_t there[6] = {2, 0, 0, 0, 0, 0x77};
	const uint32_t client = IP4(192, 0, 2, 77);
	const struct dp_dpdk before = counted();
	struct packet sent[3], p;

	(void)state;
	send_return(CLIENT, &sent[0]); /* by the router, whom the kernel knows */
	assert_returned(&sent[0], packet_mac_router);
	for (int i = 0; i < 3; i++)
		send_return(client, &sent[i]);
	counted_once(before.sent + 1, before.waited + 4);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(get16(packet_at(&p, 12)), 0x0806);
	assert_int_equal(get32(packet_at(&p, 38)), client);
	packet_arp(&p, there, client, NODE_ADDR(0));
	packet_at(&p, 21)[0] = 2; /* RFC 826: the reply, to who asked */
	memcpy(packet_at(&p, 0), packet_mac_node, 6);
	memcpy(packet_at(&p, 32), packet_mac_node, 6);
	wire_send(OUTSIDE, &p, NULL);
	for (int i = 0; i < 3; i++)
		assert_returned(&sent[i], there);
	send_return(client, &sent[0]);
	assert_returned(&sent[0], there);
	counted_once(before.sent + 5, before.waited + 4);
	/* Or the kernel would ask again during a later test. */
	wire_shell("ip neighbour replace 192.0.2.77 lladdr 02:00:00:00:00:77 dev up0 nud permanent");
}

static void all_else_is_the_kernels(void **state)
{
	struct packet_spec s = from_client(false);
	const struct dp_dpdk before = counted();
	struct packet p;

	(void)state;
	s.dport = 22; /* nobody listens: RFC 9293, a reset */
	send_spec(OUTSIDE, &s);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(packet_at(&p, 47)[0] & TCP_RST, TCP_RST);
	s.dport = WEB; /* this node's own task */
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	assert_int_equal(get32(packet_at(&p, 30)), TASK_ADDR(0, 1));
	assert_int_equal(counted().sent, before.sent);
}

/* DPDK's telemetry answers in JSON at a socket (its "how to" has the protocol). */
static const char *ask(const char *command)
{
	static char text[1 << 14];
	struct sockaddr_un at = {.sun_family = AF_UNIX,
				 .sun_path = "/run/dpdk/fairlead/dpdk_telemetry.v2"};
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	ssize_t size;

	assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
	assert_true(read(fd, text, sizeof(text)) > 0); /* its greeting */
	assert_int_equal(write(fd, command, strlen(command)), strlen(command));
	size = read(fd, text, sizeof(text) - 1);
	assert_true(size > 0);
	text[size] = 0;
	close(fd);
	return text;
}

static void assert_says(const char *command, const char *name, uint64_t value)
{
	char words[80];

	snprintf(words, sizeof(words), "\"%s\":%llu", name, (unsigned long long)value);
	if (!strstr(ask(command), words))
		fail_msg("%s says nothing of %s: %s", command, words, ask(command));
}

static void telemetry_has_the_same_figures(void **state)
{
	const struct dp_dpdk now = counted();

	(void)state;
	assert_says("/fairlead/frames", "received", now.received);
	assert_says("/fairlead/frames", "sent", now.sent);
	assert_says("/fairlead/frames", "resolved", now.waited);
	assert_says("/fairlead/frames", "waited", now.waited);
	assert_says("/fairlead/lcores", "cpu", now.lcores[0].cpu);
	assert_says("/fairlead/lcores", "received", now.received);
	assert_says("/fairlead/reasons", "entry_remote", 3);
	assert_says("/fairlead/reasons", "tunnel_return", 5);
}

/* 0x100 * exit status, as system() has it; what it says is in text. */
static int run_with(const char *arguments, char text[512])
{
	char command[PATH_MAX + 256];
	size_t length;
	FILE *pipe;

	snprintf(command, sizeof(command), "%s %s 2>&1", program, arguments);
	pipe = popen(command, "re");
	length = fread(text, 1, 511, pipe);
	text[length] = 0;
	return pclose(pipe) >> 8;
}

static void what_it_cannot_do_it_says(void **state)
{
	static const struct {
		const char *arguments;
		int status;
		const char *words;
	} cases[] = {
	    {"--version", 0, "fairlead-dpdk " FL_VERSION},
	    {"--help", 0, "Usage: fairlead-dpdk --uplink INTERFACE"},
	    {"", 2, "--uplink INTERFACE is required"},
	    {"--uplink up0 more", 2, "too many arguments"},
	    {"--nonsense", 2, "See 'fairlead-dpdk --help'."},
	    {"--uplink up0 --kernel net_tap0,iface=fl0", 2, "--kernel goes with --device"},
	    {"--uplink up0 --device net_null0 --kernel net_tap0,iface=fl0", 2, "but the uplink is up0"},
	    {"--uplink up0 --device net_null0 --copy", 2, "--copy is for AF_XDP"},
	    {"--uplink up0 --memory 1G", 2, "--memory 1G: not a number from 1 to "},
	    {"--uplink up0 --queues 65537", 2, "--queues 65537: not a number from 1 to 65535"},
	    {"--uplink up0 --idle 1000000", 2, "--idle 1000000: not a number from 0 to 999999"},
	    {"--uplink up0 --idle", 2, "--idle: the value is missing"},
	    {"--uplink up0 --cores x", 1, "--cores "},
	    {"--uplink nothing", 1, "uplink nothing: No such device"},
	    {"--uplink up0 --queues 1000", 1, "up0 has 1000 queues, "},
	    {"--uplink up0 --pin-dir /sys/fs/bpf/no", 1, "no data plane is pinned under"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char text[512];

		assert_int_equal(run_with(cases[i].arguments, text), cases[i].status);
		if (!strstr(text, cases[i].words))
			fail_msg("%s: %s", cases[i].arguments, text);
	}
}

/* A second forwarder with this device, which finds only these plug-ins. */
static const char *run_beside(const char *plug_ins, const char *device)
{
	static char text[512];
	char command[PATH_MAX + 1024];
	FILE *pipe;

	snprintf(command, sizeof(command),
		 "unshare -m sh -c 'mount -t tmpfs none /run && mkdir /run/pmds && cd %s && "
		 "for name in bus_pci bus_vdev %s; do cp -a librte_$name.so.* /run/pmds; done && "
		 "cd - >/dev/null && mount --bind /run/pmds %s && "
		 "{ %s --uplink up0 --run-dir /run --idle 1000 --device %s 2>/run/log & } && "
		 "until grep -q ^fairlead-dpdk: /run/log || ! kill -0 $!; do sleep 0.05; done; "
		 "kill $!; wait; tail -n 3 /run/log' 2>/dev/null",
		 RTE_EAL_PMD_PATH, plug_ins, RTE_EAL_PMD_PATH, program, device);
	pipe = popen(command, "re");
	text[fread(text, 1, sizeof(text) - 1, pipe)] = 0;
	pclose(pipe);
	print_message("%s", text);
	return text;
}

static void missing_drivers_are_named(void **state)
{
	(void)state;
	assert_non_null(
	    strstr(run_beside("net_null", "net_null0"),
		   "mempool_ring is missing; install the package librte-mempool-ring2"));
	assert_non_null(strstr(run_beside("mempool_ring", "net_null0"),
			       "net_null is missing; install the package librte-net-null2"));
}

/* 16 queues need more than 512 MiB. */
static void memory_follows_the_queues(void **state)
{
	(void)state;
	assert_non_null(strstr(run_beside("mempool_ring net_null", "net_null0,no-rx=1 --queues 16"),
			       "16 queues by RSS"));
}

/* The link has one queue. */
static void one_core_receives_for_the_other(void **state)
{
	const struct dp_dpdk now = counted();
	char words[80];

	(void)state;
	assert_int_equal(now.lcore_count, 2);
	snprintf(words, sizeof(words), "CPU %u receiving for CPU %u,", now.lcores[0].cpu,
		 now.lcores[1].cpu);
	assert_non_null(strstr(now.description, words));
}

static int on_two_cores(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(one_core_receives_for_the_other),
	    WIRE_TEST(published_traffic_for_another_node_is_its_own),
	};
	size_t cpus[2], count = 0;
	cpu_set_t allowed;

	sched_getaffinity(0, sizeof(allowed), &allowed);
	for (size_t cpu = 0; cpu < CPU_SETSIZE && count < 2; cpu++)
		if (CPU_ISSET(cpu, &allowed))
			cpus[count++] = cpu;
	if (count < 2)
		return 0;
	snprintf(cores, sizeof(cores), "--cores=%zu,%zu", cpus[0], cpus[1]);
	return cmocka_run_group_tests(tests, start, end);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_says_what_it_runs_on),
	    WIRE_TEST(published_traffic_for_another_node_is_its_own),
	    WIRE_TEST(answers_wait_until_the_client_is_found),
	    cmocka_unit_test(telemetry_has_the_same_figures),
	    WIRE_TEST(all_else_is_the_kernels),
	    WIRE_TEST(it_limits_the_rate_by_the_kernels_token_buckets),
	    cmocka_unit_test(what_it_cannot_do_it_says),
	    cmocka_unit_test(missing_drivers_are_named),
	    cmocka_unit_test(memory_follows_the_queues),
	};

	program = argv[argc - 1];
	/* DPDK keeps its sockets there: one program a host. */
	if (!wire_make() || mount("run", "/run", "tmpfs", 0, NULL)) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, start, end) || on_two_cores();
}
