// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/sizes.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "bpf/outgoing_key.h"
#include "dataplane/xdp/maps.h"
#include "dataplane/xdp/pins.h"
#include "lbtables/lb_encryption.h"
#include "lbtables/lb_overlay_types.h"
#include "lbtables/lb_vip_types.h"

const struct sizes_map sizes_maps[] = {
    {"fl_config", FL_SIZE_COUNT, 0, CARRY_BYTES},
    /* Old programs must not call new ones, which use other tables. */
    {"fl_ipv6_tc", FL_SIZE_COUNT, 0, CARRY_NOTHING},
    {IPV6_CALLS_ALONE, FL_SIZE_COUNT, 0, CARRY_NOTHING},
    {IPV6_CALLS_DISPATCHED, FL_SIZE_COUNT, 0, CARRY_NOTHING},
    {"fl_rings", FL_SIZE_RINGS, LB_RINGS_DEFAULT, CARRY_BYTES},
    {"fl_settings", FL_SIZE_RINGS, LB_RINGS_DEFAULT, CARRY_BYTES},
    {"fl_settings6", FL_SIZE_RINGS, LB_RINGS_DEFAULT, CARRY_BYTES},
    {"fl_slots", FL_SIZE_SLOTS, LB_SLOTS_DEFAULT / 4, CARRY_BYTES},
    {"fl_backends", FL_SIZE_BACKENDS, LB_BACKENDS_DEFAULT + LB_ROSTER_ROOM, CARRY_BYTES},
    {"fl_backend_stats", FL_SIZE_BACKENDS, LB_BACKENDS_DEFAULT + LB_ROSTER_ROOM, CARRY_COUNTERS},
    {"fl_tasks", FL_SIZE_TASKS, LB_TASKS_MAX, CARRY_BYTES},
    {"fl_tasks6", FL_SIZE_TASKS, LB_TASKS_MAX, CARRY_BYTES},
    {"fl_loads", FL_SIZE_TASKS, LB_TASKS_MAX, CARRY_BYTES}, /* the census corrects them */
    {"fl_task_stats", FL_SIZE_TASKS, LB_TASKS_MAX, CARRY_COUNTERS},
    {"fl_task_outcomes", FL_SIZE_TASKS, LB_TASKS_MAX, CARRY_COUNTERS},
    {"fl_vias", FL_SIZE_VIAS, LB_VIAS_MAX, CARRY_BYTES},
    {"fl_index", FL_SIZE_INDEX, LB_INDEX_BUCKETS_DEFAULT, CARRY_INDEX},
    {"fl_access", FL_SIZE_ACCESS, LB_ACCESS_ROWS, CARRY_BYTES},
    {"fl_outgoing", FL_SIZE_OUTGOING, FL_OUTGOING_MAX, CARRY_KEYS},
    {"fl_endpoints", FL_SIZE_NETWORKS, LB_ENDPOINTS_MAX, CARRY_NOTHING},
    {"fl_links", FL_SIZE_NETWORKS, LB_LINKS_MAX, CARRY_NOTHING},
    {"fl_members", FL_SIZE_NETWORKS, LB_MEMBERS_MAX, CARRY_NOTHING},
    {"fl_vip_flows", FL_SIZE_NETWORKS, LB_VIP_ENTRIES_MAX, CARRY_NOTHING},
    {"fl_vip_queue", FL_SIZE_NETWORKS, LB_VIP_QUEUE_MAX, CARRY_NOTHING},
    {"fl_vip_direct", FL_SIZE_NETWORKS, LB_VIP_DIRECT_SLOTS, CARRY_NOTHING},
    {"fl_vip_counts", FL_SIZE_NETWORKS, LB_VIP_COUNTS_MAX, CARRY_NOTHING},
    {"fl_key_ways", FL_SIZE_NETWORKS, LB_KEY_WAYS_MAX, CARRY_NOTHING},
    {"fl_aliases", FL_SIZE_NETWORKS, LB_ALIASES_DEFAULT, CARRY_NOTHING},
    {"fl_pools", FL_SIZE_POOLS, LB_POOLS_MAX, CARRY_BYTES},
    {"fl_pools6", FL_SIZE_POOLS, LB_POOLS_MAX, CARRY_BYTES},
    {"fl_servers", FL_SIZE_SERVERS, LB_SERVERS_MAX, CARRY_BYTES},
    {"fl_servers6", FL_SIZE_SERVERS, LB_SERVERS_MAX, CARRY_BYTES},
    {"fl_server_stats", FL_SIZE_SERVERS, LB_SERVERS_MAX, CARRY_COUNTERS},
    {"fl_server_outcomes", FL_SIZE_SERVERS, LB_SERVERS_MAX, CARRY_COUNTERS},
    {"fl_cells", FL_SIZE_CELLS, LB_CELLS_DEFAULT / 4, CARRY_BYTES},
    {"fl_flows", FL_SIZE_FLOWS, LB_FLOW_BUCKETS_DEFAULT, CARRY_FLOWS},
    {"fl_flows6", FL_SIZE_FLOWS, LB_FLOW_BUCKETS_DEFAULT, CARRY_FLOWS},
    {"fl_spill", FL_SIZE_FLOWS, LB_SPILL_DEFAULT, CARRY_KEYS},
    {"fl_spill6", FL_SIZE_FLOWS, LB_SPILL_DEFAULT, CARRY_KEYS},
    {"fl_tags", FL_SIZE_CONNS, LB_CONN_GROUPS_DEFAULT, CARRY_FLOWS},
    {"fl_conns", FL_SIZE_CONNS, LB_CONN_GROUPS_DEFAULT * LB_CONN_WAYS, CARRY_FLOWS},
    {"fl_conns6", FL_SIZE_CONNS, LB_CONN_GROUPS_DEFAULT * LB_CONN_WAYS, CARRY_FLOWS},
    {"fl_server_loads", FL_SIZE_CONNS, 0, CARRY_FLOWS},
    {"fl_director", FL_SIZE_CONNS, 0, CARRY_BYTES},
    {"fl_bindings", FL_SIZE_BINDINGS, LB_BINDING_BUCKETS, CARRY_CACHE},
    {"fl_redirects", FL_SIZE_REDIRECTS, LB_REDIRECT_BUCKETS, CARRY_CACHE},
    {"fl_connections", FL_SIZE_SOCKETS, FL_CONNECTIONS, CARRY_CACHE},
    {0},
};

/* Ten services of ten backends fit, with their changes. docs/limits.md has the table. */
static const struct fl_sizes least = {
    .halvings = {
	[FL_SIZE_RINGS] = 7,    /* 512 */
	[FL_SIZE_SLOTS] = 6,    /* 262,144 */
	[FL_SIZE_BACKENDS] = 6, /* 1,152 */
	[FL_SIZE_TASKS] = 7,    /* 256 */
	[FL_SIZE_VIAS] = 6,     /* 1,024 */
	[FL_SIZE_INDEX] = 3,    /* 1,024 buckets */
	[FL_SIZE_ACCESS] = 4,   /* 8,192 rows */
	[FL_SIZE_OUTGOING] = 6, /* 1,024 */
	[FL_SIZE_NETWORKS] = 10,
	[FL_SIZE_POOLS] = 5,     /* 64 */
	[FL_SIZE_SERVERS] = 6,   /* 256 */
	[FL_SIZE_CELLS] = 5,     /* 262,144 */
	[FL_SIZE_FLOWS] = 4,     /* 65,536 */
	[FL_SIZE_CONNS] = 6,     /* 32,768 */
	[FL_SIZE_BINDINGS] = 5,  /* 8,192 */
	[FL_SIZE_REDIRECTS] = 6, /* 4,096 */
	[FL_SIZE_SOCKETS] = 3,   /* 8,192 */
    }};

/* A node that begins with servers seldom has namespaces too. */
enum { BESIDE_SERVERS = 3 };

uint32_t sizes_entries(const struct fl_sizes *sizes, enum fl_size group)
{
	const struct sizes_map *map = sizes_maps;

	while (map->group != group)
		map++;
	return map->full >> sizes->halvings[group];
}

int sizes_read(const char *pin_dir, struct fl_sizes *sizes)
{
	const int fd = pins_open_map(pin_dir, "fl_sizes", NULL);
	int err;

	*sizes = (struct fl_sizes){0};
	if (fd < 0)
		return fd;
	err = bpf_map_lookup_elem(fd, &(uint32_t){0}, sizes) ? -errno : 0;
	close(fd);
	return err;
}

int sizes_write(const char *pin_dir, const struct fl_sizes *sizes)
{
	int fd = pins_open_map(pin_dir, "fl_sizes", NULL), err;
	const bool is_new = fd == -ENOENT;
	char path[PATH_MAX];

	if (is_new)
		fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, "fl_sizes", sizeof(uint32_t), sizeof(*sizes), 1, NULL);
	if (fd < 0)
		return fd;
	err = bpf_map_update_elem(fd, &(uint32_t){0}, sizes, BPF_ANY) ? -errno : 0;
	if (!err && is_new && bpf_obj_pin(fd, pins_map_path(path, pin_dir, "fl_sizes")))
		err = -errno;
	close(fd);
	return err;
}

static bool is_pinned(const char *pin_dir, const char *name)
{
	char path[PATH_MAX];

	return !access(pins_map_path(path, pin_dir, name), F_OK);
}

/* The director's maps may come long after the others. */
static void fix_named(const char *pin_dir, const struct dp_options *o, struct fl_sizes *sizes)
{
	const uint64_t named[FL_SIZE_COUNT] = {[FL_SIZE_SLOTS] = o->slots, [FL_SIZE_CELLS] = o->slots, [FL_SIZE_BACKENDS] = o->backends,
					       [FL_SIZE_FLOWS] = o->flows, [FL_SIZE_CONNS] = o->flows};

	for (const struct sizes_map *map = sizes_maps + 1; map->name; map++)
		if (map->group != map[-1].group && named[map->group] && !is_pinned(pin_dir, map->name))
			sizes->halvings[map->group] = 0;
}

int sizes_begin(const char *pin_dir, const struct dp_options *o, struct fl_sizes *sizes)
{
	const int err = sizes_read(pin_dir, sizes);

	if (err && err != -ENOENT)
		return err;
	if (err && o->grows && !is_pinned(pin_dir, "fl_config")) {
		*sizes = least;
		if (o->servers) {
			sizes->halvings[FL_SIZE_SLOTS] += BESIDE_SERVERS;
			sizes->halvings[FL_SIZE_FLOWS] += BESIDE_SERVERS;
		}
	}
	fix_named(pin_dir, o, sizes);
	return sizes_write(pin_dir, sizes);
}

int sizes_prepare(struct bpf_object *object, const char *pin_dir)
{
	struct fl_sizes sizes;
	int err = sizes_read(pin_dir, &sizes);

	for (const struct sizes_map *row = sizes_maps; !err && row->name; row++) {
		struct bpf_map *map = row->full && sizes.halvings[row->group] ? bpf_object__find_map_by_name(object, row->name) : NULL;

		if (map && bpf_map__pin_path(map))
			err = bpf_map__set_max_entries(map, row->full >> sizes.halvings[row->group]);
	}
	return err == -ENOENT ? 0 : err;
}
