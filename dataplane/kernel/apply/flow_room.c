// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/flow_room.h"

#include <bpf/bpf.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/maps.h"
#include "lbtables/write/flows.h"

enum { CALM_MIN = 60, AHEAD_S = 5 };

void flow_room_begin(struct flow_room *room, const struct xdp_maps *maps, uint64_t jiffies,
		     unsigned int hz)
{
	const struct lb_tables *l = &maps->tables;

	*room = (struct flow_room){.hz = jiffies ? hz : 0, .jiffies = jiffies - dp_now_ms() / 1000 * hz};
	if (room->hz && !l->config->table_key && l->flow_buckets > FLOWS_BUCKETS_LEAST)
		l->config->flow_mask = FLOWS_BUCKETS_LEAST - 1;
}

void flow_room_begin6(const struct flow_room *room, const struct xdp_maps *maps)
{
	const struct lb_tables6 *l = &maps->tables.ipv6;

	if (!l->config->flow_mask)
		l->config->flow_mask = (room->hz && l->flow_buckets > FLOWS_BUCKETS_LEAST ? FLOWS_BUCKETS_LEAST : l->flow_buckets) - 1;
}

uint32_t flow_room_ticks(const struct flow_room *room, uint64_t now_ms)
{
	return (uint32_t)((room->jiffies + (now_ms / 1000 + AHEAD_S) * room->hz) >> 8) & LB_FLOW_TICKS_MASK;
}

/* Here and there in the part that is in use; by system calls, which leave no pages mapped. */
static bool take_sample(const struct xdp_maps *maps, const struct flow_table *table, struct lb_flow_bucket sample[FLOWS_SAMPLE])
{
	const int fd = maps->fd[table->ipv6 ? XDP_MAP_FLOWS6 : XDP_MAP_FLOWS];
	struct lb_flow_bucket6 bucket;

	for (uint32_t i = 0; i < FLOWS_SAMPLE; i++) {
		const uint32_t at = i * ((*table->mask + 1) / FLOWS_SAMPLE);

		if (bpf_map_lookup_elem(fd, &at, &bucket))
			return false;
		sample[i] = bucket.flows;
	}
	return true;
}

static uint32_t wanted(const struct xdp_maps *maps, const struct flow_table *table, uint64_t jiffies)
{
	const uint32_t in_use = *table->mask + 1;
	struct lb_flow_bucket sample[FLOWS_SAMPLE];
	uint32_t buckets;

	if (!take_sample(maps, table, sample))
		return in_use;
	buckets = flows_wanted(maps->tables.config, in_use, sample, FLOWS_SAMPLE,
			       (uint32_t)(jiffies >> 8) & LB_FLOW_TICKS_MASK);
	return buckets < table->capacity ? buckets : table->capacity;
}

uint32_t flow_room_percent(const struct flow_room *room, const struct xdp_maps *maps)
{
	const uint32_t now = flow_room_ticks(room, dp_now_ms());
	struct lb_flow_bucket sample[FLOWS_SAMPLE];
	uint32_t most = 0;

	FLOW_TABLES_FOR_EACH(&maps->tables, table) {
		const uint64_t live = take_sample(maps, &table, sample) ? flows_live(maps->tables.config, sample, FLOWS_SAMPLE, now) : 0;
		const uint32_t percent = (uint32_t)(live * 100 * (*table.mask + 1) / table.capacity / (FLOWS_SAMPLE * LB_WAYS));

		most = percent > most ? percent : most;
	}
	return most;
}

void flow_room_follow(struct flow_room *room, struct xdp_maps *maps, void (*grace)(void *context),
		      void *context)
{
	const uint64_t second = dp_now_ms() / 1000;

	if (!room->hz || !maps->tables.config->table_key || second == room->looked_at)
		return;
	room->looked_at = second;
	FLOW_TABLES_FOR_EACH(&maps->tables, table) {
		const uint32_t now = *table.mask + 1;
		uint32_t *calm = &room->calm[table.ipv6];
		uint32_t next = table.capacity > FLOWS_BUCKETS_LEAST || now < table.capacity ? wanted(maps, &table, room->jiffies + second * room->hz) : now;

		*calm = next < now ? *calm + 1 : 0;
		if (next < now)
			next = *calm >= CALM_MIN ? now / 2 : now;
		if (next == now)
			continue;
		/* Without memory: at the next look. */
		flows_resize(&maps->tables, table.ipv6 ? LB_FAMILY_IPV6 : LB_FAMILY_IPV4, next, grace, context);
		xdp_maps_rest(maps);
		*calm = 0;
	}
}
