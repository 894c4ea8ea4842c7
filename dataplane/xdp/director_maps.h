/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_DIRECTOR_MAPS_H
#define FL_DATAPLANE_XDP_DIRECTOR_MAPS_H
/* The director's pinned maps as struct lb_director_tables. They exist from a node's first server until a detach. */
#include <stddef.h>

#include "dataplane/xdp/earlier.h"
#include "lbtables/director/lb_director_tables.h"

enum director_map {
	DIRECTOR_MAP_POOLS,
	DIRECTOR_MAP_CELLS,
	DIRECTOR_MAP_SERVERS,
	DIRECTOR_MAP_LOADS,
	DIRECTOR_MAP_TAGS,
	DIRECTOR_MAP_CONNS,
	DIRECTOR_MAP_CONFIG, /* the last of IPv4's that is mmapped */
	DIRECTOR_MAP_REASONS,
	DIRECTOR_MAP_SERVER_STATS,
	DIRECTOR_MAP_SERVER_OUTCOMES, /* fd -1 while the daemon of an older release runs */
	DIRECTOR_MAP_POOLS6, /* these three are mmapped too, and exist from the first use of IPv6 on */
	DIRECTOR_MAP_SERVERS6,
	DIRECTOR_MAP_CONNS6,
	DIRECTOR_MAP_COUNT,
	DIRECTOR_MAP_COUNT4 = DIRECTOR_MAP_POOLS6,
};

struct director_maps {
	int fd[DIRECTOR_MAP_COUNT]; /* valid while tables.director is set, or for IPv6 tables.ipv6.pools */
	void *at[DIRECTOR_MAP_COUNT];
	size_t bytes[DIRECTOR_MAP_COUNT], span[DIRECTOR_MAP_COUNT]; /* span.h */
	struct earlier earlier[DIRECTOR_MAP_COUNT];
	struct lb_director_tables tables;
	bool may_rest, rests;
};

enum director_maps_mode {
	DIRECTOR_MAPS_READ,
	DIRECTOR_MAPS_WRITE,
	DIRECTOR_MAPS_GLANCE, /* for reading, without cells, tags and conns, which take milliseconds to map */
};

struct bpf_object;

bool director_maps_exist(const char *pin_dir);
/* Before an object is loaded: pins and sizes its maps. flows, slots: for new maps; 0: the default. pin_dir NULL: the
 * maps are not pinned. 0 or a negative errno. */
int director_maps_prepare(struct bpf_object *object, const char *pin_dir, uint64_t flows, uint64_t slots);
/* 0 or a negative errno. -ENOENT: the node has no director; maps->tables.director is NULL then. */
int director_maps_open(struct director_maps *maps, const char *pin_dir, enum director_maps_mode mode);
/* The same for a loaded object. */
int director_maps_of_object(struct director_maps *maps, const struct bpf_object *object);
/* Sizes and pins the IPv6 maps of an object that takes all others from a loaded one. */
int director_maps_prepare6(const struct director_maps *maps, struct bpf_object *object, const char *pin_dir);
/* Adds them to the open maps once it is loaded, for writing. Does nothing if they are there. */
int director_maps_add6(struct director_maps *maps, const struct bpf_object *object);
/* With may_rest, small cells and conns are unmapped until the next wake, which may fail: they count as the process's RSS. */
void director_maps_rest(struct director_maps *maps);
int director_maps_wake(struct director_maps *maps);
void director_maps_close(struct director_maps *maps);
/* A per-CPU map's entry, summed as 64-bit counters. 0 or a negative errno. */
int director_maps_sum(const struct director_maps *maps, enum director_map map, uint32_t index, void *out, size_t size);
void director_maps_clear_server(const struct director_maps *maps, uint32_t id);
#endif
