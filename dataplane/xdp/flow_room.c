// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/flow_room.h"

#include <bpf/bpf.h>
#include <time.h>

#include "dataplane/xdp/maps.h"
#include "lbtables/flows.h"

enum { CALM_MIN = 60, AHEAD_S = 5 };

static uint64_t seconds_now(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec;
}

void flow_room_begin(struct flow_room *room, const struct xdp_maps *maps, uint64_t jiffies,
		     unsigned int hz)
{
	const struct lb_tables *l = &maps->tables;

	*room = (struct flow_room){.hz = jiffies ? hz : 0, .jiffies = jiffies - seconds_now() * hz};
	if (room->hz && !l->config->table_key && l->flow_buckets > FLOWS_BUCKETS_LEAST)
		l->config->flow_mask = FLOWS_BUCKETS_LEAST - 1;
}

uint32_t flow_room_ticks(const struct flow_room *room, uint64_t now_ms)
{
	return (uint32_t)((room->jiffies + (now_ms / 1000 + AHEAD_S) * room->hz) >> 8) & LB_FLOW_TICKS_MASK;
}

/* Here and there in the part that is in use; by system calls, which leave no pages mapped. */
static uint32_t wanted(const struct xdp_maps *maps, uint64_t jiffies)
{
	const struct lb_config *config = maps->tables.config;
	const uint32_t apart = (config->flow_mask + 1) / FLOWS_SAMPLE;
	struct lb_flow_bucket sample[FLOWS_SAMPLE];
	uint32_t buckets;

	for (uint32_t i = 0; i < FLOWS_SAMPLE; i++) {
		const uint32_t at = i * apart;

		if (bpf_map_lookup_elem(maps->fd[XDP_MAP_FLOWS], &at, &sample[i]))
			return config->flow_mask + 1;
	}
	buckets = flows_wanted(config, sample, FLOWS_SAMPLE,
			       (uint32_t)(jiffies >> 8) & LB_FLOW_TICKS_MASK);
	return buckets < maps->tables.flow_buckets ? buckets : maps->tables.flow_buckets;
}

void flow_room_follow(struct flow_room *room, struct xdp_maps *maps, void (*grace)(void *context),
		      void *context)
{
	const struct lb_tables *l = &maps->tables;
	const uint32_t now = l->config->flow_mask + 1;
	const uint64_t second = seconds_now();
	uint32_t next;

	if (!room->hz || l->flow_buckets <= FLOWS_BUCKETS_LEAST || !l->config->table_key ||
	    second == room->looked_at)
		return;
	room->looked_at = second;
	next = wanted(maps, room->jiffies + second * room->hz);
	room->calm = next < now ? room->calm + 1 : 0;
	if (next < now)
		next = room->calm >= CALM_MIN ? now / 2 : now;
	if (next == now)
		return;
	flows_resize(&maps->tables, next, grace, context); /* without memory: at the next look */
	xdp_maps_rest(maps);
	room->calm = 0;
}
