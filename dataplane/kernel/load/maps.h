/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_MAPS_H
#define FL_DATAPLANE_KERNEL_LOAD_MAPS_H
/*
 * The maps as struct lb_tables: found by name under <pin_dir>/maps, mmapped.
 *
 * The kernel puts every page of a BPF map's mapping into the page tables at once, and counts it as the
 * process's own. A writer, which lives long, therefore has addresses for all of them, and of the big ones
 * only what the tables ask for (lb_tables.reach): the front, because that is used first. Between two applies
 * it rests, and has little more than the config and the backends, for next hops.
 *
 * Functions return 0 or a negative errno.
 */
#include <stdbool.h>
#include <stddef.h>

#include "dataplane/kernel/load/earlier.h"
#include "dataplane/kernel/load/map_rows.h"
#include "lbtables/error.h"
#include "lbtables/lb_tables.h"

struct bpf_object;

enum xdp_maps_mode {
	XDP_MAPS_READ,
	XDP_MAPS_WRITE,    /* of the big ones what lb_tables.reach asks for */
	XDP_MAPS_GLANCE,   /* for reading, but as little of them as a writer */
	XDP_MAPS_BACKENDS, /* for reading the tasks, the servers and their states; the other tables are NULL */
};

/* Zeros are a closed one. */
struct xdp_maps {
	int fd[XDP_MAP_COUNT]; /* -1: the node has no such map */
	void *at[XDP_MAP_COUNT];
	size_t bytes[XDP_MAP_COUNT], here[XDP_MAP_COUNT]; /* here: of bytes, from the front */
	size_t span[XDP_MAP_COUNT];                       /* of the addresses */
	uint32_t entries[XDP_MAP_COUNT];                  /* of those that are mapped */
	bool rests[XDP_MAP_COUNT];
	struct earlier earlier[XDP_MAP_COUNT];
	struct lb_tables tables;
	enum xdp_maps_mode mode;
	int cpus;
	bool has_server_flows; /* a glance has asked for them */
	bool is_small;         /* the tables grow, so MAPPING_LARGE_AWAKE ones may rest */
};

/* Adds what is pinned to closed or adopted maps. But for XDP_MAPS_READ *maps must stay where it is. -ENOENT with a cure
 * when nothing is pinned. */
int xdp_maps_open(struct xdp_maps *maps, const char *pin_dir, enum xdp_maps_mode mode, struct error *error);
/* The same for a writer of the director's tables alone. A node without them is no error. */
int xdp_maps_open_servers(struct xdp_maps *maps, const char *pin_dir, struct error *error);
/* Adds a loaded object's maps of these features, for writing, unless they are there. */
int xdp_maps_adopt(struct xdp_maps *maps, const struct bpf_object *object, uint32_t features);
/* Makes an opened object use the maps that are there. */
int xdp_maps_share(const struct xdp_maps *maps, struct bpf_object *object);
/* Closes the maps of these features. */
void xdp_maps_drop(struct xdp_maps *maps, uint32_t features);
void xdp_maps_close(struct xdp_maps *maps);

/* A writer's: tables that rest are not used until the next wake, which may fail. */
void xdp_maps_rest(struct xdp_maps *maps);
int xdp_maps_wake_one(struct xdp_maps *maps, enum xdp_map map);
int xdp_maps_wake(struct xdp_maps *maps);
int xdp_maps_wake_servers(struct xdp_maps *maps);

/* For a glance. After a failure, tables.director.conns stays NULL. */
void xdp_maps_reach_server_flows(struct xdp_maps *m);
/* After that, for a reader that needs their IPv6 addresses too. */
int xdp_maps_reach_server_flows6(struct xdp_maps *m);
/* Maps fl_floods until xdp_maps_close, in any mode also for writing. NULL: errno says why not. */
struct lb_floods *xdp_maps_floods(struct xdp_maps *maps);
/* Maps the flows, loads and bindings until the next xdp_maps_rest. */
int xdp_maps_reach_census(struct xdp_maps *maps);
#endif
