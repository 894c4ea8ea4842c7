// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/in_process.h"

#include <bpf/libbpf.h>
#include <errno.h>
#include <linux/pkt_cls.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "perf/connections/burst.h"
#include "perf/connections/driver.h"
#include "perf/connections/node.h"
#include "perf/harness.h"
#include "perf/network.h"
#include "perf/packet_world.h"

enum { CORES_MAX = 2 };

/* One core's share of a passage. */
struct core {
	struct driver driver;
	struct burst *burst;
	uint32_t places[FLIGHT_FRAMES_MAX]; /* of the driver's frames in the passage */
	uint32_t count, passed;
	bool is_ready;
	double ns;
	int err;
};

struct in_process {
	struct balancer balancer;
	const struct plan *plan;
	struct side_plan side;
	enum driver_hook tc_hook;
	struct node node;
	struct bpf_object *peer;
	struct core cores[CORES_MAX];
	uint32_t core_count;
	struct passage *passage; /* NULL ends the second core's thread */
	pthread_t thread;
	bool has_thread;
	sem_t begun, ended;
	atomic_uint absent; /* cores that are not ready */
};

/* As a card's RSS: half of the translated connections have their two directions on different cores. */
static uint32_t hash_of(const struct frame *frame, bool ipv6)
{
	const uint32_t first = ipv6 ? LB_IP6_SADDR : LB_IP_SADDR, ports = ipv6 ? LB_IP6_LEN : LB_IP_MIN;
	uint32_t hash = 0;

	for (uint32_t at = first; at <= ports; at += 4)
		hash = floors_mix(hash ^ lb_load32(frame->bytes + LB_AT_IP + at));
	return hash;
}

static void enqueue(struct core *core, const struct frame *frame, uint32_t place)
{
	core->driver.io->in[core->count] = *frame;
	core->places[core->count++] = place;
}

/* The cores must work at once to contend for the tables, and waking a thread takes as long as a flight. */
static void await_other_core(struct in_process *b, struct core *core)
{
	if (core->is_ready)
		return;
	core->is_ready = true;
	b->absent--;
	while (b->absent && b->passage->is_timed)
		continue;
}

static int run_once(struct in_process *b, struct core *core, enum driver_hook hook, enum driver_slot slot, double *ns)
{
	if (hook == DRIVER_XDP && core->burst)
		return b->plan->dpdk->run(core->burst, core->driver.io, slot, core->count, b->passage->now_ns, ns);
	return driver_run(&core->driver, hook, slot, core->count, ns);
}

/* The first empty run only brings the frames into this core's cache. */
static int run_timed(struct in_process *b, struct core *core, enum driver_hook hook)
{
	double empty_ns = 0, ns = 0;
	int err = 0;

	for (int i = 0; i < 2 && b->passage->is_timed && !err; i++)
		err = run_once(b, core, hook, DRIVER_EMPTY, &empty_ns);
	await_other_core(b, core);
	if (!err)
		err = run_once(b, core, hook, DRIVER_TARGET, &ns);
	core->ns += ns - empty_ns;
	return err;
}

/* After tc the kernel writes the MACs. */
static bool is_sent(const struct frame *frame, enum driver_hook hook)
{
	if (hook != DRIVER_XDP)
		return frame->verdict == TC_ACT_REDIRECT;
	return frame->verdict == XDP_TX && !memcmp(frame->bytes, router_mac, sizeof(router_mac));
}

/* Leaves the frames for tc in the core's queue. */
static int run_hook(struct in_process *b, struct core *core, enum driver_hook hook)
{
	const uint32_t count = core->count;
	const int err = run_timed(b, core, hook);

	core->count = 0;
	for (uint32_t i = 0; i < count && !err; i++) {
		const struct frame *frame = &core->driver.io->out[i];
		struct frame *result = &b->passage->frames[core->places[i]];

		if (is_sent(frame, hook))
			*result = *frame;
		else if (hook == DRIVER_XDP && frame->verdict == XDP_PASS && !b->peer)
			enqueue(core, frame, core->places[i]);
		else
			result->length = 0;
	}
	return err;
}

static void run_core(struct in_process *b, struct core *core)
{
	core->ns = 0;
	core->is_ready = false;
	core->err = run_hook(b, core, b->side.kind == SIDE_TC ? b->tc_hook : DRIVER_XDP);
	core->passed = core->count;
	if (core->passed)
		core->err = run_hook(b, core, b->tc_hook);
}

static void *run_second_core(void *context)
{
	struct in_process *b = context;

	harness_pin(b->plan->second_cpu);
	for (;;) {
		TEMP_FAILURE_RETRY(sem_wait(&b->begun));
		if (!b->passage)
			return NULL;
		run_core(b, &b->cores[1]);
		sem_post(&b->ended);
	}
}

static int carry(struct balancer *balancer, struct passage *p)
{
	struct in_process *b = (struct in_process *)balancer;

	if (!b->peer)
		p->sweep_ns = node_advance(&b->node, p->now_ns);
	for (uint32_t i = 0; i < p->count; i++) {
		const uint32_t core = b->has_thread ? hash_of(&p->frames[i], b->side.is_ipv6) % CORES_MAX : 0;

		enqueue(&b->cores[core], &p->frames[i], i);
	}
	b->passage = p;
	b->absent = b->core_count;
	if (b->has_thread)
		sem_post(&b->begun);
	run_core(b, &b->cores[0]);
	if (b->has_thread)
		TEMP_FAILURE_RETRY(sem_wait(&b->ended));
	b->passage = NULL;
	p->ns = b->cores[0].ns + b->cores[1].ns;
	p->passed = b->cores[0].passed + b->cores[1].passed;
	return b->cores[0].err ?: b->cores[1].err;
}

static void describe_drops(const struct balancer *balancer, char *text, size_t size)
{
	node_describe_drops(&((const struct in_process *)balancer)->node, text, size);
}

static void close_balancer(struct balancer *balancer)
{
	struct in_process *b = (struct in_process *)balancer;

	if (b->has_thread) {
		sem_post(&b->begun);
		pthread_join(b->thread, NULL);
	}
	for (struct core *core = b->cores; core < b->cores + CORES_MAX; core++) {
		if (core->burst)
			b->plan->dpdk->close(core->burst);
		driver_close(&core->driver);
	}
	bpf_object__close(b->peer);
	node_close(&b->node);
	free(b);
}

static int open_core(struct in_process *b, struct core *core, int xdp, int tc)
{
	const int err = driver_open(&core->driver, xdp, tc, network_uplink());

	if (err || b->side.kind != SIDE_DPDK)
		return err;
	core->burst = b->plan->dpdk->open(&b->node);
	return core->burst ? 0 : -ENOMEM;
}

static int open_cores(struct in_process *b, int xdp, int tc)
{
	int err = 0;

	b->core_count = b->side.has_two_cores ? 2 : 1;
	for (uint32_t i = 0; i < b->core_count && !err; i++)
		err = open_core(b, &b->cores[i], xdp, tc);
	if (err || !b->side.has_two_cores)
		return err;
	sem_init(&b->begun, 0, 0);
	sem_init(&b->ended, 0, 0);
	err = -pthread_create(&b->thread, NULL, run_second_core, b);
	b->has_thread = !err;
	return err;
}

static int open_peer(struct in_process *b)
{
	int program;
	const int err = packet_peer_load(&b->plan->peer, &b->peer, &program);

	b->balancer.service = (struct traffic_service){.address = address_mapped(OWN), .port = PLAN_PORT};
	return err ? err : open_cores(b, program, -1);
}

static int open_node(struct in_process *b, const struct bench_case *c)
{
	const int err = node_open(&b->node, &b->side, c);

	b->balancer.service = b->node.service;
	b->balancer.describe_drops = describe_drops;
	b->tc_hook = c->is_ipip ? DRIVER_TC_SINGLY : DRIVER_TC;
	return err ? err : open_cores(b, b->node.xdp, b->node.tc);
}

int in_process_open(const struct plan *plan, const struct side_plan *side, const struct bench_case *c, struct balancer **out)
{
	struct in_process *b = calloc(1, sizeof(*b));
	int err;

	if (!b)
		return -ENOMEM;
	b->balancer = (struct balancer){.carry = carry, .close = close_balancer};
	b->plan = plan;
	b->side = *side;
	err = side->kind == SIDE_PEER ? open_peer(b) : open_node(b, c);
	if (err) {
		close_balancer(&b->balancer);
		return err;
	}
	*out = &b->balancer;
	return 0;
}
