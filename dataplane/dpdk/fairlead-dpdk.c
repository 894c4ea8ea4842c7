// SPDX-License-Identifier: BSD-2-Clause
/*
 * fairlead-dpdk: takes a node's published traffic in by DPDK, beside the kernel. It uses the tables
 * that the xdp driver keeps in the kernel, and has nothing of its own that would be missed: killed, the kernel's
 * XDP program goes on with the next frame.
 */
#include <limits.h>
#include <rte_ether.h>
#include <rte_launch.h>
#include <rte_malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "bpf/steer_limits.h"
#include "dataplane/dataplane.h"
#include "dataplane/dpdk/cores.h"
#include "dataplane/dpdk/device.h"
#include "dataplane/dpdk/eal.h"
#include "dataplane/dpdk/options.h"
#include "dataplane/dpdk/resolve.h"
#include "dataplane/dpdk/state.h"
#include "dataplane/dpdk/tap.h"
#include "dataplane/dpdk/telemetry.h"
#include "dataplane/dpdk/worker.h"
#include "dataplane/dpdk/xsk.h"
#include "dataplane/kernel/load/event_ring.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/machine/uplink.h"

enum {
	CPUS_MAX = 1024,
	FRAGMENTS = 4096,
	EMPTY_POLLS = 64, /* before an lcore sleeps, if it may */
	TABLES_MIB = 32,  /* EAL's own memory, next hops, rings */
};

/* In memory of its CPU's NUMA node. */
struct lcore {
	struct worker worker;
	uint32_t number;
	struct program *program;
} __rte_cache_aligned;

struct queue_lock {
	rte_spinlock_t lock;
} __rte_cache_aligned;

struct program {
	struct dpdk_options o;
	struct uplink uplink;
	struct dp_view *view;
	struct xdp_maps director;
	struct lb_tables tables; /* the view's, but with a director that can be written */
	struct dpdk_state state;
	struct next_hops *next_hops;
	struct fragments *fragments;
	struct resolver *resolver;
	int node; /* the device's NUMA node */
	struct device device;
	struct spread spread;
	struct queue_lock tx_locks[DPDK_LCORES_MAX], kernel_locks[DPDK_LCORES_MAX];
	struct core cpu[DPDK_LCORES_MAX];
	uint32_t lcore_count;
	uint16_t queues;
	struct lcore *lcores[DPDK_LCORES_MAX];
};

static volatile sig_atomic_t stopping;
static bool lcores_stop;

static void on_signal(int number)
{
	(void)number;
	stopping = 1;
}

/* Those that were named, or one near the device. */
static int pick_cores(struct program *p)
{
	struct core all[CPUS_MAX];
	uint32_t count = cores_available("/sys", all, CPUS_MAX);
	struct error error;
	int named;

	p->node = cores_device_node("/sys", p->o.device, p->o.uplink);
	if (!count)
		return complain("the affinity mask has no usable CPU");
	p->cpu[0] = cores_choose(all, count, p->node);
	p->lcore_count = 1;
	if (!p->o.cores)
		return 0;
	named = cores_parse(p->o.cores, all, count, p->cpu, DPDK_LCORES_MAX, &error);
	if (named < 0)
		return complain("--cores %s", error.message);
	p->lcore_count = (uint32_t)named;
	for (uint32_t i = 0; i < p->lcore_count; i++)
		if (cores_is_far(p->cpu[i], p->node))
			complain(
			    "CPU %u is on NUMA node %d and the device on %d: each frame crosses "
			    "between them; name CPUs of node %d with --cores",
			    p->cpu[i].cpu, p->cpu[i].node, p->node, p->node);
	return 0;
}

/* AF_XDP beside the kernel gets no frame over FL_STEER_LENGTH; a dedicated device gets all. */
static struct device_want device_wanted(const struct program *p)
{
	const uint32_t mtu_max = p->o.device ? UINT32_MAX : FL_STEER_LENGTH - RTE_ETHER_HDR_LEN;

	return (struct device_want){.name = p->o.device ? p->o.device : p->o.uplink,
				    .device = p->o.device ? p->o.device : XSK_DEVICE,
				    .kernel = p->o.kernel,
				    .queues = p->queues,
				    .lcores = (uint16_t)p->lcore_count,
				    .mtu = RTE_MIN(p->uplink.mtu, mtu_max),
				    .node = p->node};
}

static int start_eal(struct program *p)
{
	const struct device_want want = device_wanted(p);
	const uint32_t needed_mib = TABLES_MIB + device_memory_mib(&want, p->o.huge);
	struct error error;

	if (eal_start(&p->o, p->cpu, p->lcore_count, p->o.memory_mib ? p->o.memory_mib : needed_mib,
		      &error))
		return complain("%s", error.message);
	return 0;
}

static int start_device(struct program *p)
{
	const struct device_want want = device_wanted(p);
	struct error error;
	uint16_t port;
	int err = p->o.device ? eal_plug(p->o.device, &port, &error)
			      : xsk_plug(p->o.uplink, p->queues, p->o.copy, &error);

	if (!err && p->o.device && p->o.kernel)
		err = tap_plug(&p->o, port, &p->uplink, &error);
	if (!err)
		err = device_start(&want, &p->device, &error);
	if (!err && p->o.kernel)
		err = tap_configure(&p->uplink, &error);
	if (err)
		return complain("%s", error.message);
	if (p->o.kernel && p->device.kernel_mtu < p->device.mtu)
		complain("--kernel %s takes %u bytes at the most: longer packets for this node "
			 "itself, and for "
			 "tasks on it, are lost",
			 p->o.kernel, p->device.kernel_mtu);
	return 0;
}

static void ask(void *context, uint32_t addr_be, struct rte_mbuf *frame)
{
	struct lcore *l = context;

	resolver_ask(l->program->resolver, l->number, addr_be, frame);
}

static unsigned int send_ready(struct lcore *l)
{
	struct rte_mbuf *frames[FORWARD_BURST];
	unsigned int count = resolver_ready(l->program->resolver, l->number, frames, FORWARD_BURST);

	if (count)
		worker_send(&l->worker, l->worker.uplink, l->worker.tx_queue, frames,
			    (uint16_t)count);
	return count;
}

static int run_lcore(void *context)
{
	struct lcore *l = context;
	struct dpdk_shared *shared = l->program->state.shared;
	const struct timespec idle = {.tv_nsec = (long)l->program->o.idle_us * 1000};
	uint32_t empty = 0;

	dpdk_state_quiet(shared, l->number);
	__atomic_thread_fence(__ATOMIC_SEQ_CST); /* online before the first look at a table */
	while (!__atomic_load_n(&lcores_stop, __ATOMIC_RELAXED)) {
		uint32_t count = worker_poll(&l->worker, FORWARD_BURST);

		count += send_ready(l);
		dpdk_state_quiet(shared, l->number);
		empty = count ? 0 : empty + 1;
		if (idle.tv_nsec && empty > EMPTY_POLLS)
			nanosleep(&idle, NULL);
	}
	worker_stop(&l->worker); /* nobody waits for it to read next hops */
	dpdk_state_offline(shared, l->number);
	return 0;
}

/* Who receives from which queues, decides on what and sends by which. */
static void place_worker(struct program *p, struct worker *w, uint16_t i)
{
	const struct device *d = &p->device;
	uint16_t receivers = d->plan.receivers;

	w->lcore = i;
	w->uplink = d->port;
	w->sums = d->sums;
	w->queue = i;
	w->stride = receivers;
	w->queues = i < receivers ? d->queues : 0;
	w->tx_queue = i % d->tx_queues;
	w->kernel = d->kernel_port;
	if (p->o.kernel) {
		w->kernel_queue = i % d->kernel_queues;
		w->from_kernel = i < d->kernel_queues;
		if (d->kernel_queues < p->lcore_count)
			w->kernel_lock = &p->kernel_locks[w->kernel_queue].lock;
	}
	if (!d->plan.workers)
		return;
	if (d->tx_queues < p->lcore_count)
		w->tx_lock = &p->tx_locks[w->tx_queue].lock;
	if (i < receivers)
		w->spread = &p->spread;
	else
		w->share = p->spread.rings[i - receivers];
}

static int start_lcore(struct program *p, uint16_t i)
{
	struct lcore *l =
	    rte_zmalloc_socket("lcore", sizeof(*l), RTE_CACHE_LINE_SIZE, p->cpu[i].node);

	if (!l)
		l = rte_zmalloc("lcore", sizeof(*l), RTE_CACHE_LINE_SIZE);
	if (!l)
		return complain("out of memory; give it more with --memory");
	p->lcores[i] = l;
	l->number = i;
	l->program = p;
	place_worker(p, &l->worker, i);
	l->worker.forwarder.ask = ask;
	l->worker.forwarder.ask_context = l;
	l->worker.forwarder.leaves_fragments = p->o.kernel && p->device.kernel_mtu >= p->device.mtu;
	worker_start(&l->worker, &p->tables, dpdk_state_counters(&p->state, i),
		     p->next_hops, p->fragments);
	l->worker.forwarder.env.floods = dp_view_floods(p->view);
	l->worker.forwarder.env.reasons6 = dpdk_state_reasons6(&p->state, i);
	l->worker.forwarder.env.other_reasons = dpdk_state_other_reasons(&p->state, i);
	l->worker.forwarder.env.director_counters = dpdk_state_director(&p->state, i);
	l->worker.forwarder.env.outcomes = dpdk_state_outcomes(&p->state, i);
	l->worker.forwarder.env.syn_times = dpdk_state_syn_times(&p->state);
	return rte_eal_remote_launch(run_lcore, l, i + 1U)
		   ? complain("lcore %u does not start", i + 1U)
		   : 0;
}

static int start_lcores(struct program *p)
{
	int nodes[DPDK_LCORES_MAX];

	for (uint32_t i = 0; i < p->lcore_count; i++)
		nodes[i] = p->cpu[i].node;
	p->next_hops = next_hops_open(RESOLVE_KNOWN_MAX);
	p->fragments = fragments_open(FRAGMENTS);
	if (p->next_hops)
		p->resolver = resolver_open(p->next_hops, p->uplink.ifindex, p->uplink.mac,
					    p->lcore_count, nodes);
	if (!p->resolver || !p->fragments ||
	    spread_open(&p->spread, p->device.plan, nodes + p->device.plan.receivers))
		return complain("out of memory; give it more with --memory");
	for (uint16_t i = 0; i < p->lcore_count; i++)
		if (start_lcore(p, i))
			return -1;
	return 0;
}

__attribute__((format(printf, 2, 3))) static void say(struct dpdk_shared *shared,
						      const char *format, ...)
{
	size_t size = sizeof(shared->description), length = strnlen(shared->description, size - 1);
	va_list args;

	va_start(args, format);
	vsnprintf(shared->description + length, size - length, format, args);
	va_end(args);
}

static void describe(struct program *p)
{
	struct dpdk_shared *shared = p->state.shared;
	const struct device *d = &p->device;
	uint16_t receivers = d->plan.workers ? d->plan.receivers : 0;
	const char *name = p->o.device          ? p->o.device
			   : xsk_is_zero_copy() ? "zero-copy AF_XDP"
						: "AF_XDP";

	say(shared, "%s, %u queue%s%s, ", name, d->queues, d->queues == 1 ? "" : "s",
	    d->rss ? " by RSS" : "");
	for (uint32_t i = 0; i < p->lcore_count; i++) {
		shared->cpu[i] = p->cpu[i].cpu;
		say(shared, "%s%u",
		    !i               ? "CPU "
		    : i == receivers ? " receiving for CPU "
				     : ",",
		    p->cpu[i].cpu);
	}
	say(shared, ", MTU %u, %s", d->mtu, p->o.huge ? "hugepages" : "no hugepages");
	__atomic_store_n(&shared->running, 1, __ATOMIC_RELEASE);
}

/* The devices and the resolver keep what the uplink was at the start. */
static bool uplink_has_changed(const struct program *p)
{
	const struct uplink *was = &p->uplink;
	struct uplink now;

	return !uplink_read(p->o.uplink, &now) &&
	       (now.ifindex != was->ifindex || now.mtu != was->mtu ||
		memcmp(now.mac, was->mac, sizeof(now.mac)) ||
		(!p->o.device && now.xsk_queues != was->xsk_queues));
}

/* It goes on with a changed uplink, because only the daemon can start a successor. */
static void serve(struct program *p)
{
	time_t looked_s = 0;

	telemetry_start(&p->state, p->resolver);
	describe(p);
	fprintf(stderr, "fairlead-dpdk: %s on %s\n", p->state.shared->description, p->o.uplink);
	while (!stopping) {
		resolver_work(p->resolver, 100);
		if (looked_s == time(NULL))
			continue;
		looked_s = time(NULL);
		__atomic_store_n(&p->state.shared->uplink_changed, uplink_has_changed(p),
				 __ATOMIC_RELAXED);
	}
}

/* The sockets get frames only while the lcores read them: the kernel forwards before and after. */
static int forward(struct program *p)
{
	struct error error;
	int err = start_device(p) || start_lcores(p);

	if (!err && !p->o.device && xsk_enter(p->o.pin_dir, p->device.queues, &error))
		err = complain("%s", error.message);
	if (!err)
		serve(p);
	xsk_leave();
	__atomic_store_n(&lcores_stop, true, __ATOMIC_RELAXED);
	rte_eal_mp_wait_lcore();
	spread_close(&p->spread);
	/* Closing net_af_xdp would detach the uplink's XDP program. The exit closes its sockets. */
	if (p->o.device)
		device_stop(&p->device);
	return err;
}

static int run(struct program *p)
{
	char path[PATH_MAX];
	struct error error;
	int err = uplink_read(p->o.uplink, &p->uplink);

	if (err)
		return complain("uplink %s: %s", p->o.uplink, strerror(-err));
	p->queues = (uint16_t)p->o.queues;
	if (!p->queues && !p->o.device) /* what comes by others stays the kernel's */
		p->queues = (uint16_t)p->uplink.xsk_queues;
	if (!p->o.device && p->queues > FL_STEER_QUEUES)
		return complain("%s has %u queues, %d are the most; set fewer with ethtool -L",
				p->o.uplink, p->queues, FL_STEER_QUEUES);
	if (dp_view_open(p->o.pin_dir, p->o.run_dir, &p->view, &error))
		return complain("%s", error.message);
	if (!dp_view_floods(p->view))
		return complain("cannot map fl_floods: %s; is fairleadd of an older release?", strerror(errno));
	if (xdp_maps_open_servers(&p->director, p->o.pin_dir, &error))
		return complain("%s", error.message);
	p->tables = *dp_view_tables(p->view);
	p->tables.director = p->director.tables.director;
	p->tables.director.events = event_ring_map(p->o.pin_dir);
	snprintf(path, sizeof(path), "%s/dpdk.state", p->o.run_dir);
	if (dpdk_state_create(path, p->lcore_count, p->tables.backend_count, p->tables.director.director != NULL,
			      &p->state, &error))
		return complain("%s", error.message);
	p->state.shared->has_ipv6 = p->tables.ipv6.config != NULL;
	return start_eal(p) || forward(p);
}

int main(int argc, char **argv)
{
	static struct program p = {
	    .device = {.port = WORKER_NO_PORT, .kernel_port = WORKER_NO_PORT}};
	const struct sigaction action = {.sa_handler = on_signal};
	int status;

	setlinebuf(stderr);
	status = options_parse(argc, argv, &p.o);
	if (status != OPTIONS_RUN)
		return status;
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	return pick_cores(&p) || run(&p);
}
