// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/burst.h"

#include <linux/bpf.h>
#include <rte_eal.h>
#include <sched.h>
#include <stdlib.h>

#include "control/base/nanoseconds.h"
#include "dataplane/dpdk/forward.h"
#include "perf/connections/node.h"
#include "perf/harness.h"
#include "perf/packet_world.h"

enum { MBUFS = 8191, MBUF_CACHE = 128, FRAGMENTS = 64 };

struct burst {
	struct forwarder forwarder;
	struct dpdk_director_counters director_counters;
	struct lb_outcome_counters outcomes[LB_SERVERS_MAX];
	struct lb_reason_counters other_reasons;
	struct rte_mbuf *mbufs[FORWARD_BURST]; /* NULL: the forwarder has dropped it */
};

/* DPDK starts once in a process. */
static struct {
	struct rte_mempool *pool;
	struct next_hops *next_hops;
	struct fragments *fragments;
	struct lb_syn_times syn_times;
} shared;

static _Thread_local uint64_t simulated_ns; /* 0: this thread is not in the forwarder */

/* The linker's --wrap sends the forwarder's calls here. The real clock is still read, and so paid for. */
int real_clock_gettime(clockid_t clock, struct timespec *now) __asm__("__real_clock_gettime");
int simulated_clock_gettime(clockid_t clock, struct timespec *now) __asm__("__wrap_clock_gettime");

int simulated_clock_gettime(clockid_t clock, struct timespec *now)
{
	const int result = real_clock_gettime(clock, now);

	if (simulated_ns)
		*now = (struct timespec){(time_t)(simulated_ns / NS_PER_S), (long)(simulated_ns % NS_PER_S)};
	return result;
}

static bool route_clients(void)
{
	struct next_hop hop = {0};

	lb_copy_mac(hop.dst, router_mac);
	lb_copy_mac(hop.src, own_mac);
	for (uint32_t i = 0; i < TRAFFIC_CLIENTS; i++)
		if (next_hops_set(shared.next_hops, traffic_client(i, false).s6_addr32[3], &hop))
			return false;
	return true;
}

static bool start_dpdk(void)
{
	char lcores[16];
	char *eal[] = {"fairlead-bench", "--no-huge",     "-m",       "256", "--no-pci", "--no-shconf", "--no-telemetry",
		       "--log-level",    "lib.eal:error", "--lcores", lcores};

	snprintf(lcores, sizeof(lcores), "0@%d", sched_getcpu());
	if (rte_eal_init(RTE_DIM(eal), eal) < 0)
		return false;
	shared.pool = rte_pktmbuf_pool_create("frames", MBUFS, MBUF_CACHE, 0, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	shared.next_hops = next_hops_open(2 * TRAFFIC_CLIENTS);
	shared.fragments = fragments_open(FRAGMENTS);
	return shared.pool && shared.next_hops && shared.fragments && route_clients();
}

/* Every client has its next hop, so this frame has a wrong address. */
static void drop_unrouted(void *context, uint32_t addr_be, struct rte_mbuf *frame)
{
	(void)context, (void)addr_be;
	rte_pktmbuf_free(frame);
}

static struct burst *open_burst(struct node *node)
{
	struct dpdk_counters *counters;
	struct burst *b;

	if (!shared.pool && !start_dpdk())
		return NULL;
	b = calloc(1, sizeof(*b));
	counters = calloc(1, sizeof(*counters) + node->maps.tables.backend_count * sizeof(*counters->backends));
	if (!b || !counters) {
		free(b);
		free(counters);
		return NULL;
	}
	b->forwarder =
	    (struct forwarder){.next_hops = shared.next_hops, .ask = drop_unrouted, .has_kernel = true, .leaves_fragments = true};
	b->forwarder.env = (struct lb_env){.tables = &node->maps.tables,
					   .counters = counters,
					   .fragments = shared.fragments,
					   .floods = xdp_maps_floods(&node->maps),
					   .director_counters = &b->director_counters,
					   .outcomes = b->outcomes,
					   .syn_times = &shared.syn_times,
					   .other_reasons = &b->other_reasons};
	return b;
}

static void close_burst(struct burst *b)
{
	rte_pktmbuf_free_bulk(b->mbufs, FORWARD_BURST);
	free(b->forwarder.env.counters);
	free(b);
}

/* As a card would. The mbuf remembers its place in the burst. */
static struct rte_mbuf *receive(struct burst *b, uint32_t place, const struct frame *frame)
{
	struct rte_mbuf *m = b->mbufs[place] ?: rte_pktmbuf_alloc(shared.pool);

	if (!m)
		return NULL;
	b->mbufs[place] = NULL;
	m->hash.usr = place;
	m->data_off = RTE_PKTMBUF_HEADROOM;
	m->pkt_len = m->data_len = (uint16_t)frame->length;
	memcpy(rte_pktmbuf_mtod(m, void *), frame->bytes, sizeof(frame->bytes));
	return m;
}

static void collect(struct burst *b, struct rte_mbuf **mbufs, uint32_t count, uint32_t verdict, struct frame *out)
{
	for (uint32_t i = 0; i < count; i++) {
		struct rte_mbuf *m = mbufs[i];
		struct frame *frame = &out[m->hash.usr];

		frame->length = m->pkt_len;
		frame->verdict = verdict;
		memcpy(frame->bytes, rte_pktmbuf_mtod(m, void *), sizeof(frame->bytes));
		b->mbufs[m->hash.usr] = m;
	}
}

static int run_burst(struct burst *b, enum driver_slot slot, const struct frame *in, struct frame *out, uint32_t count)
{
	struct rte_mbuf *mbufs[FORWARD_BURST];
	struct forwarded done;

	for (uint32_t i = 0; i < count; i++) {
		out[i].verdict = XDP_DROP;
		mbufs[i] = receive(b, i, &in[i]);
		if (!mbufs[i])
			return -ENOBUFS;
	}
	if (slot == DRIVER_EMPTY) {
		collect(b, mbufs, count, XDP_PASS, out);
		return 0;
	}
	forward_burst(&b->forwarder, mbufs, (uint16_t)count, &done);
	collect(b, done.out, done.out_count, XDP_TX, out);
	collect(b, done.kernel, done.kernel_count, XDP_PASS, out);
	return 0;
}

static int run_bursts(struct burst *b, struct driver_io *io, enum driver_slot slot, uint32_t count, uint64_t now_ns, double *ns)
{
	const double start_ns = harness_thread_ns();
	int err = 0;

	simulated_ns = now_ns;
	for (uint32_t i = 0; i < count && !err; i += FORWARD_BURST)
		err = run_burst(b, slot, io->in + i, io->out + i, RTE_MIN(count - i, (uint32_t)FORWARD_BURST));
	simulated_ns = 0;
	*ns = harness_thread_ns() - start_ns;
	return err;
}

const struct burst_stage burst_stage = {open_burst, run_bursts, close_burst};
