// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/recount.h"

#include "dataplane/clock.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/entries.h"
#include "lbtables/write/census.h"

enum { PERIOD_MS = 900 }; /* work() comes once a second, and not to the millisecond */

void recount_set(struct recount *recount, const struct dp_mesh *mesh)
{
	const uint32_t before = recount->services;

	recount->services = 0;
	for (uint32_t i = 0; i < mesh->service_count; i++)
		recount->services += tables_needs_census(&mesh->services[i].balancing);
	if (recount->services > before)
		recount->next_ms = 0;
}

static void add_spilled(void *census, const struct lb_spill_key *key, uint64_t value)
{
	census_add_flow(census, key->flow, value, NULL);
}

static void add_spilled6(void *census, const struct lb_spill_key *key, const struct lb_spilled6 *flow)
{
	census_add_flow(census, key->flow, flow->value, &flow->client);
}

/* Without memory the counts stay as they are until the next census. */
void recount_follow(struct recount *recount, struct xdp_maps *maps, const struct flow_room *clock)
{
	const uint32_t buckets = maps->tables.config->flow_mask + 1;
	struct census *census = NULL;
	const uint64_t now_ms = dp_now_ms();

	if (!recount->services)
		return;
	if (now_ms < recount->next_ms)
		return;
	/* A table beyond the default size takes the same share of the daemon's time. */
	recount->next_ms = now_ms + (uint64_t)PERIOD_MS * ((buckets - 1) / LB_FLOW_BUCKETS_DEFAULT + 1);
	if (!xdp_maps_wake(maps) && !xdp_maps_reach_census(maps))
		census = census_begin(&maps->tables, flow_room_ticks(clock, now_ms), now_ms * 1000000);
	if (census) {
		xdp_maps_each_spilled(maps, add_spilled, census);
		xdp_maps_each_spilled6(maps, add_spilled6, census);
		census_end(census);
	}
	xdp_maps_rest(maps);
}
