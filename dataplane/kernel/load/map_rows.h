/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_MAP_ROWS_H
#define FL_DATAPLANE_KERNEL_LOAD_MAP_ROWS_H
/* The rows of bpf/map_list.h, as the driver needs them. */
#include "bpf/map_list.h"

/* The parts of a node that need a map or a program, as bits. */
enum xdp_feature {
	FOR_NODE = 1 << 0,
	FOR_SERVERS = 1 << 1,
	FOR_IPV6 = 1 << 2,
	FOR_SERVERS6 = 1 << 3,
	FOR_PINNED = FOR_NODE | FOR_SERVERS | FOR_IPV6 | FOR_SERVERS6, /* their maps are under <pin_dir>/maps */
	FOR_THIS_START = 1 << 4,                                       /* the maps that are UNPINNED */
	FOR_XDP = 1 << 5,
	FOR_SOCKETS = 1 << 6,
	/* Only programs ask for these. */
	FOR_MESH = 1 << 7,
	FOR_NO_MESH = 1 << 8, /* a lone node whose published ports are all the director's */
	FOR_TASKS = 1 << 9,
	FOR_RAW_UPLINK = 1 << 10,
	FOR_NETWORKS6 = 1 << 11,
	FOR_XDP_ALONE = 1 << 12,
	FOR_XDP_DISPATCHED = 1 << 13,
	FOR_FIRST_USE = 1 << 14, /* no node has this one */
};

/* G(rows, feature) */
#define XDP_MAP_GROUPS(G)                 \
	G(FL_MESH_MAPS, FOR_NODE)         \
	G(FL_OVERLAY_MAPS, FOR_NODE)      \
	G(FL_TC_MAPS, FOR_NODE)           \
	G(FL_SERVERS_MAPS, FOR_SERVERS)   \
	G(FL_IPV6_MAPS, FOR_IPV6)         \
	G(FL_SERVERS6_MAPS, FOR_SERVERS6) \
	G(FL_XDP_MAPS, FOR_XDP)           \
	G(FL_SOCKETS_MAPS, FOR_SOCKETS)

#define XDP_MAP_ID(id, ...)        XDP_MAP_##id,
#define XDP_MAP_IDS(rows, feature) rows(XDP_MAP_ID)
enum xdp_map { XDP_MAP_GROUPS(XDP_MAP_IDS) XDP_MAP_COUNT };

/* How a map's contents get into its successor (carry.h). */
enum map_carry {
	CARRY_NOTHING,
	CARRY_BYTES,    /* an array that the writer fills */
	CARRY_INDEX,    /* rehashed */
	CARRY_COUNTERS, /* earlier.h */
	CARRY_KEYS,     /* a hash map */
	CARRY_CACHE,    /* rehashed; each way begins with its key */
	CARRY_FLOWS,    /* by flows_merge or director_merge */
};

/* When a table is in the address space (maps.h). */
enum map_mapping {
	MAPPING_NEVER,
	MAPPING_ALWAYS,
	MAPPING_AWAKE,       /* not while the writer rests */
	MAPPING_FRONT,       /* a writer or a glance has only the front that it has asked for */
	MAPPING_FRONT_AWAKE, /* both */
	MAPPING_RARELY,      /* the same, and a writer must ask again after each rest */
	MAPPING_LARGE,       /* not for a glance */
	MAPPING_LARGE_AWAKE, /* nor while a writer with small tables rests */
};

struct map_row {
	const char *name;
	uint32_t entries; /* at full size */
	enum map_mapping mapping;
	bool is_pinned;
	bool is_renewed, grows; /* by a growth of the group */
	enum fl_size group;     /* FL_SIZE_COUNT: any */
	enum map_carry carry;
};
extern const struct map_row map_rows[XDP_MAP_COUNT];

enum xdp_feature map_feature(enum xdp_map map);
/* The first map that grows with a group. Its entries are the group's size. */
enum xdp_map map_of_group(enum fl_size group);
#endif
