/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_IPV6_MAPS_H
#define FL_DATAPLANE_XDP_IPV6_MAPS_H
/* The pinned IPv6 maps as struct lb_tables6. They exist from a node's first IPv6 frontend until a detach. */
#include <stdbool.h>
#include <stddef.h>

#include "lbtables/lb_tables.h"

enum ipv6_map {
	IPV6_MAP_CONFIG,
	IPV6_MAP_PORTS,
	IPV6_MAP_SETTINGS,
	IPV6_MAP_ADDRESSES,
	IPV6_MAP_TASKS,
	IPV6_MAP_FLOWS, /* the last that is mmapped */
	IPV6_MAP_SPILL,
	IPV6_MAP_REASONS,
	IPV6_MAP_COUNT,
};
extern const char *const ipv6_map_names[IPV6_MAP_COUNT];

/* The program arrays for XDP's tail call. The kernel ties an array to one kind of caller. */
#define IPV6_CALLS_ALONE "fl_ipv6_xdp"
#define IPV6_CALLS_DISPATCHED "fl_ipv6_xdp_dispatched"

struct ipv6_maps {
	int fd[IPV6_MAP_COUNT]; /* valid while tables.config is set */
	void *at[IPV6_MAP_COUNT];
	size_t bytes[IPV6_MAP_COUNT], span[IPV6_MAP_COUNT]; /* span.h */
	size_t flows_here; /* bytes of the flow table that are mapped */
	bool writes;
	struct lb_tables6 tables;
};

/* all_flows: else only as many as ipv6_maps_reach asks for. 0 or a negative errno; -ENOENT: the node has none. */
int ipv6_maps_open(struct ipv6_maps *maps, const char *pin_dir, bool writes, bool all_flows);
void ipv6_maps_close(struct ipv6_maps *maps);
/* Maps the first buckets of the flow table, until ipv6_maps_rest. */
int ipv6_maps_reach(struct ipv6_maps *maps, uint32_t buckets);
void ipv6_maps_rest(struct ipv6_maps *maps);
/* Does nothing on a node without these maps. */
void ipv6_maps_each_spilled(const struct ipv6_maps *maps,
			    void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow),
			    void *context);
/* Sums over CPUs. -ENOENT: the node has no such maps. */
int ipv6_maps_reasons(const struct ipv6_maps *maps, struct lb_reason_counters *out);
#endif
