// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/sweep.h"

#include <bpf/bpf.h>

#include "bpf/sweep_request.h"
#include "lbtables/write/flows.h"

enum { PERIOD_MS = 900 }; /* work() comes once a second, and not to the millisecond */

/* A run that fails leaves its flows to the next round. */
static void run(int program, const struct fl_sweep_request *request)
{
	LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = request, .data_size_in = sizeof(*request));

	(void)bpf_prog_test_run_opts(program, &options);
}

static void sweep_buckets(struct sweep *sweep, int program, uint32_t buckets)
{
	for (uint32_t done = 0; done * SWEEP_ROUND_S < buckets; done += FL_SWEEP_BUCKETS) {
		if (sweep->bucket >= buckets)
			sweep->bucket = 0;
		run(program, &(struct fl_sweep_request){.first_bucket = sweep->bucket});
		sweep->bucket += FL_SWEEP_BUCKETS;
	}
}

static void sweep_spilled(struct sweep *sweep, int program, int map)
{
	if (!sweep->spilled.flow && bpf_map_get_next_key(map, NULL, &sweep->spilled))
		return;
	for (int i = 0; i < SWEEP_SPILLED && sweep->spilled.flow; i++) {
		const struct fl_sweep_request request = {.spilled = sweep->spilled};

		/* Before the run, which may remove the key. */
		if (bpf_map_get_next_key(map, &request.spilled, &sweep->spilled))
			sweep->spilled.flow = 0;
		run(program, &request);
	}
}

void sweep_follow(struct sweep *sweep, const struct xdp_maps *maps, enum lb_family family, int program, uint64_t now_ms)
{
	if (!maps->tables.config->table_key || now_ms - sweep->swept_at_ms < PERIOD_MS)
		return;
	sweep->swept_at_ms = now_ms;
	sweep_buckets(sweep, program, *flow_table_of(&maps->tables, family).mask + 1);
	sweep_spilled(sweep, program, maps->fd[family == LB_FAMILY_IPV6 ? XDP_MAP_SPILL6 : XDP_MAP_SPILL]);
}

struct spill_detour {
	int map;
	const struct tables_detours *detours;
};

/* BPF_EXIST: a packet may have taken the flow back to its bucket since it was read. */
static void detour_flow(void *context, const struct lb_spill_key *key, uint64_t value)
{
	const struct spill_detour *d = context;
	const uint64_t moved = tables_detoured(d->detours, value);

	if (moved != value)
		(void)bpf_map_update_elem(d->map, key, &moved, BPF_EXIST);
}

static void detour_flow6(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow)
{
	const struct spill_detour *d = context;
	const struct lb_spilled6 moved = {tables_detoured(d->detours, flow->value), flow->client};

	if (moved.value != flow->value)
		(void)bpf_map_update_elem(d->map, key, &moved, BPF_EXIST);
}

void sweep_detour_spilled(const struct xdp_maps *maps, const struct tables_detours *detours)
{
	xdp_maps_each_spilled(maps, detour_flow, &(struct spill_detour){maps->fd[XDP_MAP_SPILL], detours});
	xdp_maps_each_spilled6(maps, detour_flow6, &(struct spill_detour){maps->fd[XDP_MAP_SPILL6], detours});
}
