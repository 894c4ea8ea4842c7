/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/traffic.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "dataplane/dataplane.h"
#include "dataplane/vtep6.h"
#include "lbtables/array.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/frontends.h"

#define SECOND_NS 1e9

/* Since the data plane began. */
struct traffic_count {
	uint32_t address_be;
	uint32_t vtep_be; /* of its node; 0: this one */
	uint64_t in, out, flows;
};

/* -- the pool's thread: counting --------------------------------------------------------------- */

static struct traffic_count *add(struct traffic_sample *sample)
{
	return ARRAY_ROOM(sample->counts, sample->count) ? &sample->counts[sample->count++] : NULL;
}

static void count_tasks(const struct dp_view *view, struct traffic_sample *sample)
{
	const struct lb_task *tasks = dp_view_tables(view)->tasks;

	for (uint32_t i = 0; i < LB_TASKS_MAX; i++) {
		const uint32_t address_be = __atomic_load_n(&tasks[i].addr_be, __ATOMIC_RELAXED);
		struct lb_task_counters counters;
		struct traffic_count *count;

		if (!address_be || dp_view_task(view, i, &counters) || !(count = add(sample)))
			continue;
		*count = (struct traffic_count){.address_be = address_be,
						.in = counters.rx_bytes,
						.out = counters.tx_bytes,
						.flows = counters.flows};
	}
}

/* A task's MAC ends in its address. */
static void count_backends(const struct dp_view *view, const struct lb_ring *ring,
			   struct traffic_sample *sample)
{
	const union lb_backend *backends = &dp_view_tables(view)->backends[ring->backends];
	AUTO_FREE struct lb_backend_counters *counters =
	    calloc(ring->backend_count + 1, sizeof(*counters));

	if (!counters || dp_view_backends(view, ring->backends, ring->backend_count, counters))
		return;
	for (uint32_t i = 0; i < ring->backend_count; i++) {
		const union lb_backend *backend = &backends[i];
		const uint32_t kind = lb_backend_kind(backend);
		struct traffic_count *count;

		if ((kind != LB_BACKEND_REMOTE && kind != LB_BACKEND_UNRESOLVED) ||
		    !(count = add(sample)))
			continue;
		*count = (struct traffic_count){.address_be = lb_load32(backend->t.inner_dst + 2),
						.vtep_be = lb_load32(backend->t.ip + 16),
						.in = counters[i].bytes,
						.flows = counters[i].flows};
	}
}

/* Ports of one service share a ring. */
static void count_services(const struct dp_view *view, struct traffic_sample *sample)
{
	const struct lb_tables *tables = dp_view_tables(view);
	bool *seen = calloc(tables->ring_count, sizeof(*seen));

	for (struct frontend f = {0}; seen && frontends_next(tables, &f);) {
		const uint32_t number = f.port.ring;
		struct lb_ring ring;

		if (!number || number >= tables->ring_count || seen[number])
			continue;
		seen[number] = true;
		ring = tables->rings[number]; /* it may be another's by now */
		if ((uint64_t)ring.backends + ring.backend_count <= tables->backend_count)
			count_backends(view, &ring, sample);
	}
	free(seen);
}

static int compare(const void *a, const void *b)
{
	const struct traffic_count *left = a, *right = b;

	return (left->address_be > right->address_be) - (left->address_be < right->address_be);
}

/* One for each address: a task may be of several services. */
static void merge(struct traffic_sample *sample)
{
	size_t kept = 0;

	if (!sample->count)
		return;
	qsort(sample->counts, sample->count, sizeof(*sample->counts), compare);
	for (size_t i = 1; i < sample->count; i++) {
		struct traffic_count *last = &sample->counts[kept];
		const struct traffic_count *next = &sample->counts[i];

		if (compare(last, next) != 0) {
			sample->counts[++kept] = *next;
			continue;
		}
		last->in += next->in;
		last->out += next->out;
		last->flows += next->flows;
	}
	sample->count = kept + 1;
}

static void count(uv_work_t *work)
{
	struct traffic *traffic = work->data;
	struct dp_view *view;

	if (dp_view_glance(traffic->pin_dir, traffic->run_dir, &view, NULL))
		return; /* none is attached */
	if (dp_view_reach(view, LB_PART_RINGS, dp_view_tables(view)->ring_count) ||
	    dp_view_reach(view, LB_PART_BACKENDS, dp_view_tables(view)->backend_count)) {
		dp_view_close(view);
		return;
	}
	traffic->now.time_ns = uv_hrtime();
	count_tasks(view, &traffic->now);
	count_services(view, &traffic->now);
	dp_view_close(view);
	merge(&traffic->now);
}

/* -- the loop: rates --------------------------------------------------------------------------- */

struct rate {
	uint32_t vtep_be;
	double in, out, flows;
};

static void put(struct board *board, const char *prefix, struct ip_address address,
		const struct rate *rate)
{
	char key[BOARD_KEY_SIZE], value[128];

	if (rate->in < 1 && rate->out < 1 && rate->flows < 1)
		return;
	snprintf(key, sizeof(key), "%s%s", prefix, ip_address_text(address).text);
	snprintf(value, sizeof(value), "{\"in\":%.0f,\"out\":%.0f,\"new\":%.0f}", rate->in,
		 rate->out, rate->flows);
	board_write(board, key, 0, 0, value);
}

/* Counters begin anew with a new task, and with a new data plane. */
static double per_second(uint64_t before, uint64_t now, double seconds)
{
	return (double)(now >= before ? now - before : now) / seconds;
}

static int compare_nodes(const void *a, const void *b)
{
	const struct rate *left = a, *right = b;

	return (left->vtep_be > right->vtep_be) - (left->vtep_be < right->vtep_be);
}

static void put_links(const struct traffic *traffic, struct rate *rates, size_t count)
{
	qsort(rates, count, sizeof(*rates), compare_nodes);
	for (size_t i = 0; i < count;) {
		struct rate sum = {.vtep_be = rates[i].vtep_be};

		for (; i < count && rates[i].vtep_be == sum.vtep_be; i++) {
			sum.in += rates[i].in;
			sum.flows += rates[i].flows;
		}
		if (sum.vtep_be)
			put(traffic->board, "link/", dp_vtep_address(traffic->pin_dir, sum.vtep_be), &sum);
	}
}

static void put_rates(const struct traffic *traffic)
{
	const struct traffic_sample *now = &traffic->now, *before = &traffic->before;
	const double seconds = (double)(now->time_ns - before->time_ns) / SECOND_NS;
	struct rate *rates = calloc(now->count + 1, sizeof(*rates));
	size_t old = 0;

	for (size_t i = 0; rates && i < now->count; i++) {
		static const struct traffic_count nothing;
		const struct traffic_count *to = &now->counts[i], *from = &nothing;

		while (old < before->count && compare(&before->counts[old], to) < 0)
			old++;
		if (old < before->count && compare(&before->counts[old], to) == 0)
			from = &before->counts[old];
		rates[i] = (struct rate){.vtep_be = to->vtep_be,
					 .in = per_second(from->in, to->in, seconds),
					 .out = per_second(from->out, to->out, seconds),
					 .flows = per_second(from->flows, to->flows, seconds)};
		put(traffic->board, "", ip_address_of4((struct in_addr){to->address_be}), &rates[i]);
	}
	if (rates)
		put_links(traffic, rates, now->count);
	free(rates);
}

static void counted(uv_work_t *work, int status)
{
	struct traffic *traffic = work->data;

	(void)status;
	traffic->busy = false;
	board_begin(traffic->board);
	if (traffic->now.time_ns && traffic->before.time_ns)
		put_rates(traffic);
	board_end(traffic->board);
	free(traffic->before.counts);
	traffic->before = traffic->now;
	traffic->now = (struct traffic_sample){0};
	if (traffic->rested)
		traffic->rested(traffic);
}

void traffic_look(struct traffic *traffic)
{
	if (traffic->busy)
		return;
	traffic->work.data = traffic;
	traffic->busy = !uv_queue_work(traffic->loop, &traffic->work, count, counted);
}

void traffic_forget(struct traffic *traffic)
{
	free(traffic->before.counts);
	traffic->before = (struct traffic_sample){0};
}
