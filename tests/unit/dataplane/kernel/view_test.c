/* SPDX-License-Identifier: BSD-2-Clause */
/* What a look from outside shows: view.c, maps.c, probe.c, watch.c and bpf/watch.h. */
#include "dataplane/watch.h"
#include "lbtables/mesh/lb_backend.h"
#include "tests/unit/dataplane/kernel/driver_node.h"

/* Tables that are longer than what was mapped of them at first. */
static void test_reach(void **state)
{
	struct dp_view *view;
	const struct lb_tables *t;

	(void)state;
	mesh.service_count = 0;
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	assert_true(dp->maps.here[XDP_MAP_SLOTS] < dp->maps.bytes[XDP_MAP_SLOTS] / 2);
	mesh.service_count = SERVICES;
	for (int i = 0; i < SERVICES; i++)
		services[i].ring_size = 65537;
	apply();
	assert_true(dp->maps.here[XDP_MAP_SLOTS] >= SERVICES * 65537 * 2);
	assert_true(dp->maps.here[XDP_MAP_SLOTS] <= dp->maps.bytes[XDP_MAP_SLOTS]);
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
	t = dp_view_tables(view);
	for (uint32_t i = 0; i < SERVICES; i++) {
		const struct lb_ring *ring = &t->rings[t->ports[WEB + i].ring];

		assert_int_equal(ring->size, 65537);
		for (uint32_t s = 0; s < ring->size; s++)
			assert_int_equal(t->slots[ring->slots + s], 0);
	}
	dp_view_close(view);
}

/* dataplane.h: "of the big tables only what dp_view_reach asked for can be read" */
static void test_glance(void **state)
{
	const struct lb_tables *t;
	const struct lb_ring *ring;
	struct dp_view *view;

	(void)state;
	mesh.service_count = SERVICES;
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	assert_int_equal(dp_view_glance(NULL, "/nowhere", &view, &error), 0);
	t = dp_view_tables(view);
	assert_int_equal(t->config->vtep_be, mesh.vtep.s_addr);
	assert_int_equal(t->slot_count, 1 << 20);
	assert_int_equal(dp_view_reach(view, LB_PART_RINGS, t->ring_count), 0);
	for (uint32_t i = 0; i < SERVICES; i++) {
		ring = &t->rings[t->ports[WEB + i].ring];
		assert_int_equal(dp_view_reach(view, LB_PART_SLOTS, ring->slots + ring->size), 0);
		assert_int_equal(dp_view_reach(view, LB_PART_BACKENDS, ring->backends + 1), 0);
		assert_int_equal(t->slots[ring->slots + ring->size - 1], 0);
		assert_int_equal(lb_backend_kind(&t->backends[ring->backends]), LB_BACKEND_LOCAL);
	}
	assert_int_equal(dp_view_reach(view, LB_PART_SLOTS, t->slot_count), 0);
	assert_int_equal(t->slots[t->slot_count - 1], 0);
	dp_view_close(view);
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
	assert_int_equal(dp_view_reach(view, LB_PART_SLOTS, 1), 0); /* all of it is there */
	dp_view_close(view);
}

/* The package is new, and the first release's daemon still runs: it has pinned fewer maps. */
static void test_first_release(void **state)
{
	struct lb_reason_counters reasons;
	struct dp_view *view;

	(void)state;
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	wire_shell("cd " DP_PIN_DIR "/maps && ls | grep -vxE 'fl_(config|ports|rings|slots|backends|"
		   "tasks|vias|index|flows|fragments|aliases|reasons|backend_stats|task_stats|"
		   "samples)' | xargs rm");
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
	assert_int_not_equal(dp_view_tables(view)->ports[WEB].ring, 0);
	assert_int_equal(dp_view_reasons(view, &reasons, NULL), 0);
	dp_view_close(view);
	wire_shell("rm " DP_PIN_DIR "/maps/fl_task_stats");
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), -ENOENT);
}

/* The kernel's coarse clock goes by its jiffies. */
static void test_clock(void **state)
{
	struct timespec tick;
	unsigned int hz;
	double seconds;

	(void)state;
	assert_int_equal(clock_getres(CLOCK_MONOTONIC_COARSE, &tick), 0);
	assert_true(probe_jiffies(&hz) > 0);
	assert_int_equal(hz, 1000000000 / (unsigned int)tick.tv_nsec);
	dp_view_ticks(NULL, &seconds);
	assert_true(seconds > 0.2 && seconds < 3);
}

/* What fairlead-dpdk counts is added to what the kernel does. */
static void test_view_of_dpdk(void **state)
{
	char folder[] = "/tmp/fl-view-XXXXXX", path[64];
	struct lb_backend_counters backend_counters;
	struct lb_reason_counters reasons;
	struct dpdk_state shared;
	struct dp_view *view;
	struct dp_dpdk dpdk;

	(void)state;
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/dpdk.state", folder);
	open_node(options(DP_UPLINK_TC), NULL);
	assert_int_equal(dpdk_state_create(path, 2, 1000, false, &shared, &error), 0);
	strcpy(shared.shared->description, "two queues");
	for (uint32_t i = 0; i < 2; i++) {
		struct dpdk_counters *c = dpdk_state_counters(&shared, i);

		shared.shared->cpu[i] = 4 + i;
		c->received = 10 + i;
		c->sent = 20 + i;
		c->to_kernel = 30 + i;
		c->no_next_hop = 40 + i;
		c->no_room = 1;
		c->not_sent = 2;
		c->ring_full = 3;
		c->handed_over = 50 + i;
		c->reasons.packets[LB_REASON_ENTRY_REMOTE] = 60 + i;
		c->backends[999].packets = 70 + i;
	}
	assert_int_equal(dp_view_open(NULL, folder, &view, &error), 0);
	assert_false(dp_view_dpdk(view, &dpdk)); /* it does not forward yet */
	shared.shared->running = 1;
	assert_true(dp_view_dpdk(view, &dpdk));
	assert_string_equal(dpdk.description, "two queues");
	assert_int_equal(dpdk.pid, getpid());
	assert_int_equal(dpdk.received, 21);
	assert_int_equal(dpdk.sent, 41);
	assert_int_equal(dpdk.to_kernel, 61);
	assert_int_equal(dpdk.waited, 81);
	assert_int_equal(dpdk.lost, 12);
	assert_int_equal(dpdk.lcore_count, 2);
	assert_int_equal(dpdk.lcores[1].cpu, 5);
	assert_int_equal(dpdk.lcores[1].received, 11);
	assert_int_equal(dpdk.lcores[1].sent, 21);
	assert_int_equal(dpdk.lcores[1].handed_over, 51);
	assert_in_range(dpdk.uptime_s, 0, 60);
	assert_int_equal(dp_view_reasons(view, &reasons, NULL), 0);
	assert_int_equal(reasons.packets[LB_REASON_ENTRY_REMOTE], 121);
	assert_int_equal(dp_view_backend(view, 999, &backend_counters), 0);
	assert_int_equal(backend_counters.packets, 141);
	/* Past the last. */
	assert_int_not_equal(dp_view_backend(view, 1000 + LB_ROSTER_ROOM, &backend_counters), 0);
	dp_view_close(view);
	dpdk_state_close(&shared);
	unlink(path);
	rmdir(folder);
}

struct taken {
	struct lb_sample sample;
	uint8_t ip[LB_IP_MIN + LB_TCP_MIN];
	int count;
};

static volatile sig_atomic_t is_interrupted;

static bool goes_on(void *context)
{
	(void)context;
	return !is_interrupted;
}

/* Of the hook that *context names: the last frame of the sender before may still be on its way. */
static bool take_sample(void *context, const struct lb_sample *sample, const uint8_t *packet, size_t size)
{
	struct taken *taken = context;

	if (sample->hook != taken->sample.hook)
		return true;
	assert_int_equal(size, sample->length);
	taken->sample = *sample;
	memcpy(taken->ip, packet, sizeof(taken->ip));
	taken->count++;
	return false;
}

/* What `fairlead watch` shows, of a frame from a client and of the task's answer. */
static void test_samples(void **state)
{
	struct packet_spec s = {
	    .saddr = CLIENT, .daddr = NODE_ADDR(0), .sport = 40000, .dport = WEB, .payload = 100};
	struct taken taken;
	struct dp_watcher watcher = {.each = take_sample, .pause = goes_on, .context = &taken};
	struct dp_view *view;
	struct packet p;
	pid_t sender;

	(void)state;
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	for (int from_task = 0; from_task < 2; from_task++) {
		if (from_task) {
			s = (struct packet_spec){.saddr = TASK_ADDR(0, 1),
						 .daddr = CLIENT,
						 .sport = 80,
						 .dport = 40000,
						 .payload = 100,
						 .eth_dst = packet_mac_node};
		}
		packet_build(&p, &s);
		sender = fork();
		if (!sender) {
			for (int i = 0; i < 500; i++) {
				wire_send(from_task ? TASK1 : OUTSIDE, &p, NULL);
				usleep(10000);
			}
			_exit(0);
		}
		taken.sample.hook = (uint8_t)from_task;
		assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
		assert_int_equal(dp_watch(NULL, &watcher, &error), 0);
		assert_int_equal(dp_view_tables(view)->config->is_watched, 0); /* off again */
		dp_view_close(view);
		kill(sender, SIGKILL);
		waitpid(sender, NULL, 0);
		/* As the frame came, or as the decision has rewritten it. */
		assert_int_equal(taken.sample.length, 140);
		assert_int_equal(taken.ip[LB_IP_PROTO], PROTO_TCP);
		assert_int_equal(taken.sample.reason, from_task ? LB_REASON_REPLY_DIRECT : LB_REASON_ENTRY_LOCAL);
		assert_int_equal(get32(taken.ip + LB_IP_SADDR), from_task ? NODE_ADDR(0) : CLIENT);
		assert_int_equal(get32(taken.ip + LB_IP_DADDR), from_task ? CLIENT : TASK_ADDR(0, 1));
		assert_int_equal(get16(taken.ip + LB_IP_MIN + LB_L4_SPORT), from_task ? WEB : 40000);
		assert_int_equal(get16(taken.ip + LB_IP_MIN + LB_L4_DPORT), from_task ? 40000 : 80);
		assert_true(taken.sample.time_ns > 0);
	}
	wire_forget();
}

static void interrupted(int number)
{
	(void)number;
	is_interrupted = 1;
}

/* A busy node is watched by a few of its packets: here one in a thousand million. */
static void test_few_are_sampled(void **state)
{
	const struct packet_spec s = {
	    .saddr = CLIENT, .daddr = NODE_ADDR(0), .sport = 40000, .dport = WEB};
	const pid_t watcher = getpid();
	struct dp_view *view;
	struct packet p;
	struct taken taken = {0};
	struct dp_watcher few = {.filter.skip_mask = (1 << 30) - 1, .each = take_sample, .pause = goes_on, .context = &taken};
	pid_t sender;

	(void)state;
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	packet_build(&p, &s);
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
	signal(SIGUSR1, interrupted);
	sender = fork();
	if (!sender) {
		while (!dp_view_tables(view)->config->is_watched)
			usleep(1000);
		for (int i = 0; i < 20; i++)
			wire_send(OUTSIDE, &p, NULL);
		while (!usleep(10000) && !kill(watcher, SIGUSR1))
			;
		_exit(0);
	}
	assert_int_equal(dp_watch(NULL, &few, &error), 0);
	kill(sender, SIGKILL);
	waitpid(sender, NULL, 0);
	dp_view_close(view);
	assert_int_equal(taken.count, 0);
	is_interrupted = 0;
	wire_forget();
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_reach),        TEST(test_glance),  TEST(test_clock),
	    TEST(test_view_of_dpdk), TEST(test_samples), TEST(test_first_release),
	    TEST(test_few_are_sampled),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
