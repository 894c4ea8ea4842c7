// SPDX-License-Identifier: BSD-2-Clause
/*
 * A token names the sending core and the packet's serial number. The core notes both and the time in a ring. Whichever
 * core receives the token first clears the slot's pending bit, so each packet counts once, and only in its own trial.
 */
#include "perf/pktgen_run.h"

#include <rte_cycles.h>
#include <rte_ethdev.h>
#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_mbuf.h>
#include <stdlib.h>
#include <string.h>

enum { BURST = 32, SERIAL_BITS = 28, RING = 1 << 22, PENDING = 1 };
static const uint32_t SERIAL_MASK = (1U << SERIAL_BITS) - 1;
_Static_assert(PKTGEN_CORES_MAX == 1 << (32 - SERIAL_BITS), "every token names a core");

struct core {
	struct pktgen_run *run;
	_Atomic uint64_t *ring; /* token << 32 | time << 1 | PENDING */
	_Alignas(RTE_CACHE_LINE_SIZE) uint16_t queue;
	uint32_t serial, flow;
	struct pktgen_load share;
	struct pktgen_trial trial;
	_Alignas(RTE_CACHE_LINE_SIZE) _Atomic uint64_t returned_of[PKTGEN_CORES_MAX]; /* by sender */
};

struct pktgen_run {
	struct pktgen_ports ports;
	const atomic_bool *stopping;
	const struct pktgen_plan *plan;
	struct pktgen_template template;
	uint32_t core_count;
	uint32_t shift; /* from the counter's cycles to the ring's time, which wraps after 30 s at the earliest */
	double hz;
	uint64_t start;
	atomic_uint sending; /* cores */
	struct core cores[PKTGEN_CORES_MAX];
};

struct pktgen_run *pktgen_run_open(const struct pktgen_ports *ports, const atomic_bool *stopping)
{
	struct pktgen_run *run = aligned_alloc(_Alignof(struct pktgen_run), sizeof(*run));

	if (!run)
		return NULL;
	memset(run, 0, sizeof(*run));
	run->ports = *ports;
	run->stopping = stopping;
	run->core_count = rte_lcore_count();
	run->hz = (double)rte_get_tsc_hz();
	while ((double)(1ULL << (31 + run->shift)) < 30 * run->hz)
		run->shift++;
	for (uint32_t i = 0; i < run->core_count; i++) {
		struct core *core = &run->cores[i];

		core->run = run;
		core->queue = (uint16_t)i;
		core->flow = i;
		core->ring = malloc(RING * sizeof(*core->ring));
		if (!core->ring) {
			pktgen_run_close(run);
			return NULL;
		}
	}
	return run;
}

void pktgen_run_close(struct pktgen_run *run)
{
	for (uint32_t i = 0; run && i < run->core_count; i++)
		free((void *)run->cores[i].ring);
	free(run);
}

/* Twice the ring's time. */
static uint32_t stamp_now(const struct pktgen_run *run)
{
	return (uint32_t)(rte_rdtsc() >> run->shift << 1);
}

/* The cores take the flows in turn. */
static uint32_t flow_after(const struct core *core, uint32_t packets)
{
	const uint64_t flow = core->flow + (uint64_t)packets * core->run->core_count;

	return (uint32_t)(flow < core->run->plan->flows ? flow : flow % core->run->plan->flows);
}

static void send_burst(struct core *core, uint32_t count)
{
	const struct pktgen_run *run = core->run;
	const uint32_t stamp = stamp_now(run);
	struct rte_mbuf *frames[BURST];
	uint16_t sent;

	if (rte_pktmbuf_alloc_bulk(run->ports.pool, frames, count))
		return;
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t token = (uint32_t)core->queue << SERIAL_BITS | ((core->serial + i) & SERIAL_MASK);

		pktgen_write(run->plan, &run->template, flow_after(core, i), token + run->plan->mark,
			     (uint8_t *)rte_pktmbuf_append(frames[i], run->plan->length));
		atomic_store_explicit(&core->ring[token % RING], (uint64_t)token << 32 | stamp | PENDING, memory_order_release);
	}
	sent = rte_eth_tx_burst(run->ports.tx, core->queue, frames, (uint16_t)count);
	rte_pktmbuf_free_bulk(frames + sent, count - sent);
	for (uint32_t i = sent; i < count; i++)
		atomic_store_explicit(&core->ring[(core->serial + i) % RING], 0, memory_order_relaxed);
	core->serial += sent;
	core->flow = flow_after(core, sent);
	core->trial.sent += sent;
	core->trial.refused += count - sent;
}

static bool answer_neighbour(const struct pktgen_plan *plan, struct rte_mbuf *m)
{
	uint8_t *p = rte_pktmbuf_mtod(m, uint8_t *);

	if (!pktgen_answer_solicitation(plan, p, m->data_len))
		return pktgen_answer_arp(plan, p, m->data_len);
	m->pkt_len = m->data_len = PKTGEN_ADVERTISEMENT;
	return true;
}

/* False: no packet of this trial had that token. */
static bool take_token(struct core *core, uint32_t token, bool reset, uint32_t now)
{
	struct pktgen_run *run = core->run;
	const uint32_t sender = token >> SERIAL_BITS;
	_Atomic uint64_t *slot = sender < run->core_count ? &run->cores[sender].ring[token % RING] : NULL;
	uint64_t noted = slot ? atomic_load_explicit(slot, memory_order_acquire) : 0;

	if (!noted || noted >> 32 != token)
		return false;
	if (!(noted & PENDING) || !atomic_compare_exchange_strong(slot, &noted, noted - PENDING)) {
		core->trial.repeated++;
		return true;
	}
	core->trial.returned++;
	core->trial.resets += reset;
	atomic_store_explicit(&core->returned_of[sender],
			      atomic_load_explicit(&core->returned_of[sender], memory_order_relaxed) + 1, memory_order_relaxed);
	histogram_add(&core->trial.latency,
		      (uint64_t)((double)((uint64_t)((now - (uint32_t)(noted - PENDING)) / 2) << run->shift) * 1e9 / run->hz));
	return true;
}

static void receive_burst(struct core *core, uint16_t port)
{
	const struct pktgen_plan *plan = core->run->plan;
	struct rte_mbuf *frames[BURST];
	const uint16_t count = rte_eth_rx_burst(port, core->queue, frames, BURST);
	const uint32_t now = count ? stamp_now(core->run) : 0;

	for (uint16_t i = 0; i < count; i++) {
		struct rte_mbuf *m = frames[i];
		uint32_t token = 0;
		const enum pktgen_frame kind = pktgen_read(plan, rte_pktmbuf_mtod(m, uint8_t *), m->data_len, &token);

		if (kind == PKTGEN_ICMP_ERROR) {
			core->trial.icmp_errors++;
		} else if (kind == PKTGEN_FOREIGN && answer_neighbour(plan, m)) {
			core->trial.neighbours++;
			if (rte_eth_tx_burst(port, core->queue, &m, 1))
				continue;
		} else if (kind == PKTGEN_FOREIGN || !take_token(core, token - plan->mark, kind == PKTGEN_RESET, now)) {
			core->trial.foreign++;
		}
		rte_pktmbuf_free(m);
	}
}

static void receive(struct core *core)
{
	receive_burst(core, core->run->ports.rx);
	if (core->run->ports.rx != core->run->ports.tx)
		receive_burst(core, core->run->ports.tx);
}

/* Of this core's packets. It reads the other cores' counters, so an unlimited trial does not ask. */
static uint64_t returned(const struct core *core)
{
	uint64_t sum = 0;

	if (core->share.count == UINT64_MAX && core->share.window == UINT64_MAX)
		return 0;
	for (uint32_t i = 0; i < core->run->core_count; i++)
		sum += atomic_load_explicit(&core->run->cores[i].returned_of[core->queue], memory_order_relaxed);
	return sum;
}

/* The size of the next burst, so many seconds after the start. */
static uint32_t due(struct core *core, double seconds)
{
	const struct pktgen_load *share = &core->share;
	struct pktgen_trial *t = &core->trial;
	const uint64_t allowed = RTE_MIN(share->count - t->sent, share->window - (t->sent - returned(core)));
	const double by_rate = share->rate > 0 ? seconds * share->rate - (double)(t->sent + t->refused) : BURST;

	if (by_rate < 1 || !allowed)
		return 0;
	if (share->rate > 0 && share->window == UINT64_MAX)
		t->lag_ms = RTE_MAX(t->lag_ms, (by_rate - 1) / share->rate * 1e3);
	return (uint32_t)RTE_MIN(allowed, by_rate > BURST ? BURST : (uint64_t)by_rate);
}

static int core_main(void *context)
{
	struct pktgen_run *run = context;
	struct core *core = &run->cores[rte_lcore_index(-1)];
	double seconds = 0;
	uint64_t end;

	/* memif gives its peer room to send only when it is first asked for frames. */
	receive(core);
	while (seconds < core->share.seconds && returned(core) < core->share.count && !*run->stopping) {
		const uint32_t count = due(core, seconds);

		if (count)
			send_burst(core, count);
		receive(core);
		seconds = (double)(rte_rdtsc() - run->start) / run->hz;
	}
	core->trial.seconds = seconds;
	atomic_fetch_sub(&run->sending, 1);
	while (atomic_load(&run->sending))
		receive(core);
	end = rte_rdtsc() + (uint64_t)(run->hz * core->share.wait_ms / 1000);
	while (rte_rdtsc() < end)
		receive(core);
	return 0;
}

static uint64_t share_of(uint64_t limit, uint32_t core, uint32_t cores)
{
	return limit == UINT64_MAX ? limit : limit / cores + (core < limit % cores);
}

static uint64_t missed(const struct pktgen_ports *ports)
{
	struct rte_eth_stats stats;

	return rte_eth_stats_get(ports->rx, &stats) ? 0 : stats.imissed;
}

static void add_trial(struct pktgen_trial *sum, const struct pktgen_trial *t)
{
	sum->seconds = RTE_MAX(sum->seconds, t->seconds);
	sum->lag_ms = RTE_MAX(sum->lag_ms, t->lag_ms);
	sum->sent += t->sent;
	sum->refused += t->refused;
	sum->returned += t->returned;
	sum->resets += t->resets;
	sum->repeated += t->repeated;
	sum->icmp_errors += t->icmp_errors;
	sum->foreign += t->foreign;
	sum->neighbours += t->neighbours;
	histogram_merge(&sum->latency, &t->latency);
}

void pktgen_run_trial(struct pktgen_run *run, const struct pktgen_plan *plan, const struct pktgen_load *load,
		      struct pktgen_trial *out)
{
	const uint64_t missed_before = missed(&run->ports);

	run->plan = plan;
	pktgen_prepare(plan, &run->template);
	for (uint32_t i = 0; i < run->core_count; i++) {
		struct core *core = &run->cores[i];

		memset((void *)core->ring, 0, RING * sizeof(*core->ring));
		memset((void *)core->returned_of, 0, sizeof(core->returned_of));
		core->trial = (struct pktgen_trial){0};
		core->share = *load;
		core->share.rate /= run->core_count;
		core->share.count = share_of(load->count, i, run->core_count);
		core->share.window = share_of(load->window, i, run->core_count);
	}
	run->sending = run->core_count;
	run->start = rte_rdtsc();
	rte_eal_mp_remote_launch(core_main, run, CALL_MAIN);
	rte_eal_mp_wait_lcore();
	*out = (struct pktgen_trial){.rate = load->rate, .missed = missed(&run->ports) - missed_before};
	for (uint32_t i = 0; i < run->core_count; i++)
		add_trial(out, &run->cores[i].trial);
}
