/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_FLOW_ROOM_H
#define FL_DATAPLANE_KERNEL_APPLY_FLOW_ROOM_H
/* Keeps each flow table as large as its flows need (lbtables/write/flows.h). */
#include <stdint.h>

struct xdp_maps;

struct flow_room {
	unsigned int hz;
	uint64_t jiffies;   /* when CLOCK_MONOTONIC was 0; the kernel counts them by that clock */
	uint64_t looked_at; /* second */
	uint32_t calm[2];   /* by family: looks in a row at which less would do */
};

/* New tables begin small: before their first config. jiffies: now, hz in a second (probe_jiffies); 0: the size stays. */
void flow_room_begin(struct flow_room *room, const struct xdp_maps *maps, uint64_t jiffies,
		     unsigned int hz);
/* The same for new IPv6 tables. */
void flow_room_begin6(const struct flow_room *room, const struct xdp_maps *maps);
/* Looks at a few buckets, at most once a second. Grows at once, and shrinks by half after a quiet minute. */
void flow_room_follow(struct flow_room *room, struct xdp_maps *maps, void (*grace)(void *context),
		      void *context);
/* How much of the fuller table's capacity its flows take, by a sample. */
uint32_t flow_room_percent(const struct flow_room *room, const struct xdp_maps *maps);
/* lb_env_ticks at that time of CLOCK_MONOTONIC. It is some seconds ahead, or new flows could look ancient. */
uint32_t flow_room_ticks(const struct flow_room *room, uint64_t now_ms);
#endif
