// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/sizes.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <unistd.h>

#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/view/outcomes.h"

/* Ten services of ten backends fit, with their changes. docs/limits.md has the table. */
static const struct fl_sizes least = {.halvings = {
					  [FL_SIZE_RINGS] = 7,    /* 512 */
					  [FL_SIZE_SLOTS] = 6,    /* 262,144 */
					  [FL_SIZE_BACKENDS] = 6, /* 1,152 */
					  [FL_SIZE_TASKS] = 7,    /* 256 */
					  [FL_SIZE_VIAS] = 6,     /* 1,024 */
					  [FL_SIZE_INDEX] = 5,    /* 1,024 buckets */
					  [FL_SIZE_ACCESS] = 4,   /* 8,192 rows */
					  [FL_SIZE_OUTGOING] = 6, /* 1,024 */
					  [FL_SIZE_NETWORKS] = 10,
					  [FL_SIZE_POOLS] = 5,     /* 64 */
					  [FL_SIZE_SERVERS] = 6,   /* 256 */
					  [FL_SIZE_CELLS] = 5,     /* 262,144 */
					  [FL_SIZE_FLOWS] = 4,     /* 65,536 */
					  [FL_SIZE_CONNS] = 5,     /* 65,536 */
					  [FL_SIZE_BINDINGS] = 5,  /* 8,192 */
					  [FL_SIZE_REDIRECTS] = 6, /* 4,096 */
					  [FL_SIZE_SOCKETS] = 3,   /* 8,192 */
				      }};

/* A node that begins with servers seldom has namespaces too. It gets two rings for each pool. */
static const uint8_t beside_servers[FL_SIZE_COUNT] = {
    [FL_SIZE_SLOTS] = 5, [FL_SIZE_BACKENDS] = 2, [FL_SIZE_TASKS] = 3,     [FL_SIZE_INDEX] = 3,   [FL_SIZE_ACCESS] = 3,
    [FL_SIZE_FLOWS] = 5, [FL_SIZE_BINDINGS] = 3, [FL_SIZE_REDIRECTS] = 3, [FL_SIZE_SOCKETS] = 2, [FL_SIZE_RINGS] = 2,
};

/*
 * With dp_options.grows_by_mesh. The first three have counters on every possible CPU, 7 MiB at full size. The tables that
 * traffic fills have their full size, so no burst needs the daemon, and no growth pauses new flows.
 */
static const struct fl_sizes by_mesh = {.halvings = {
					    [FL_SIZE_BACKENDS] = 6, /* 1,152 */
					    [FL_SIZE_TASKS] = 7,    /* 256 */
					    [FL_SIZE_SERVERS] = 6,  /* 256 */
					    [FL_SIZE_RINGS] = 4,    /* 4,096 */
					    [FL_SIZE_SLOTS] = 4,    /* 1,048,576 */
					    [FL_SIZE_CELLS] = 5,    /* 262,144 */
					}};

static bool stays_at_full_size(const struct dp_options *o, enum xdp_map map)
{
	return o->keeps_tables && map_rows[map].grows && map_rows[map].carry != CARRY_COUNTERS;
}

static struct fl_sizes first_by_mesh(const char *pin_dir, const struct dp_options *o)
{
	struct fl_sizes sizes = by_mesh;

	if (o->keeps_tables)
		sizes.halvings[FL_SIZE_RINGS] = sizes.halvings[FL_SIZE_SLOTS] = sizes.halvings[FL_SIZE_CELLS] = 0;
	for (enum xdp_map map = 0; map < XDP_MAP_COUNT; map++) {
		const uint32_t pinned = stays_at_full_size(o, map) ? pins_entries(pin_dir, map) : 0;

		if (pinned && pinned < map_rows[map].entries) /* by the other driver; it cannot grow later */
			sizes.halvings[map_rows[map].group] = 0;
	}
	return sizes;
}

struct fl_sizes sizes_first(const char *pin_dir, const struct dp_options *o)
{
	struct fl_sizes sizes = least;

	if (!o->grows)
		return o->grows_by_mesh ? first_by_mesh(pin_dir, o) : (struct fl_sizes){0};
	for (enum fl_size group = 0; o->servers && group < FL_SIZE_COUNT; group++)
		sizes.halvings[group] += beside_servers[group];
	return sizes;
}

uint32_t sizes_entries(const struct fl_sizes *sizes, enum fl_size group)
{
	return map_rows[map_of_group(group)].entries >> sizes->halvings[group];
}

bool sizes_differ_in_flows(const struct fl_sizes *old, const struct fl_sizes *next)
{
	for (enum fl_size group = FL_SIZE_FLOWS; group <= FL_SIZE_BINDINGS; group++)
		if (old->halvings[group] != next->halvings[group])
			return true;
	return false;
}

int sizes_read(const char *pin_dir, struct fl_sizes *sizes)
{
	const int fd = pins_open_map(pin_dir, XDP_MAP_SIZES, NULL);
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
	int fd = pins_open_map(pin_dir, XDP_MAP_SIZES, NULL), err;
	const char *name = map_rows[XDP_MAP_SIZES].name;
	const bool is_new = fd == -ENOENT;
	char path[PATH_MAX];

	if (is_new)
		fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, name, sizeof(uint32_t), sizeof(*sizes), 1, NULL);
	if (fd < 0)
		return fd;
	err = bpf_map_update_elem(fd, &(uint32_t){0}, sizes, BPF_ANY) ? -errno : 0;
	if (!err && is_new && bpf_obj_pin(fd, pins_map_path(path, pin_dir, name)))
		err = -errno;
	close(fd);
	return err;
}

static bool is_pinned(const char *pin_dir, enum xdp_map map)
{
	char path[PATH_MAX];

	return !access(pins_map_path(path, pin_dir, map_rows[map].name), F_OK);
}

/* The director's maps may come long after the others. */
static void fix_named(const char *pin_dir, const struct dp_options *o, struct fl_sizes *sizes)
{
	const uint64_t named[FL_SIZE_COUNT] = {[FL_SIZE_SLOTS] = o->slots,
					       [FL_SIZE_CELLS] = o->slots,
					       [FL_SIZE_BACKENDS] = o->backends,
					       [FL_SIZE_FLOWS] = o->flows,
					       [FL_SIZE_CONNS] = o->flows};

	for (enum fl_size group = 0; group < FL_SIZE_COUNT; group++)
		if (named[group] && !is_pinned(pin_dir, map_of_group(group)))
			sizes->halvings[group] = 0;
}

/* A release without leases may have run in between, and enlarged the flow table alone. The loader then makes them anew. */
static int unpin_outgrown_leases(const char *pin_dir)
{
	const uint32_t groups = pins_entries(pin_dir, XDP_MAP_TAGS), buckets = pins_entries(pin_dir, XDP_MAP_LEASES);
	char path[PATH_MAX];

	if (!groups || !buckets || buckets >= lb_lease_buckets(groups))
		return 0;
	return unlink(pins_map_path(path, pin_dir, map_rows[XDP_MAP_LEASES].name)) ? -errno : 0;
}

int sizes_begin(const char *pin_dir, const struct dp_options *o, struct fl_sizes *sizes)
{
	const int err = sizes_read(pin_dir, sizes);

	if (err && err != -ENOENT)
		return err;
	if (err && !is_pinned(pin_dir, XDP_MAP_CONFIG))
		*sizes = sizes_first(pin_dir, o);
	fix_named(pin_dir, o, sizes);
	return unpin_outgrown_leases(pin_dir) ?: sizes_write(pin_dir, sizes);
}

static uint32_t power_of_two(uint64_t n, uint32_t max)
{
	uint32_t p = 1;

	while (p < n && p < max)
		p *= 2;
	return p;
}

static uint32_t pinned_entries(const char *pin_dir, enum xdp_map map)
{
	return pin_dir ? pins_entries(pin_dir, map) : 0;
}

/* A flow has two entries, and each entry has two groups to choose from. */
static uint32_t conn_groups(const char *pin_dir, uint64_t flows)
{
	const uint64_t wanted = (2 * flows + LB_CONN_WAYS - 1) / LB_CONN_WAYS;

	return pinned_entries(pin_dir, XDP_MAP_TAGS) ?: pinned_entries(pin_dir, XDP_MAP_CONNS) / LB_CONN_WAYS
		   ?: flows ? power_of_two(wanted < 2 ? 2 : wanted, LB_CONN_GROUPS_MAX) : 0;
}

/* Of a new map that does not start small. 0: as its row says. */
static uint32_t named_entries(const char *pin_dir, const struct dp_options *o, enum xdp_map map)
{
	enum { BUCKETS_MAX = 1 << 30 };

	switch (map) {
	case XDP_MAP_FLOWS:
		return o->flows ? power_of_two((o->flows + LB_WAYS - 1) / LB_WAYS, BUCKETS_MAX) : 0;
	case XDP_MAP_SPILL: /* a flow table that is filled to its size spills about an eighth */
		return o->flows / LB_WAYS > LB_SPILL_DEFAULT ? power_of_two(o->flows / LB_WAYS, BUCKETS_MAX) : 0;
	case XDP_MAP_FLOWS6:
		return pinned_entries(pin_dir, XDP_MAP_FLOWS);
	case XDP_MAP_SPILL6:
		return pinned_entries(pin_dir, XDP_MAP_SPILL);
	case XDP_MAP_INDEX:
		return LB_INDEX_BUCKETS_DEFAULT;
	case XDP_MAP_TASK_OUTCOMES:
		return OUTCOMES_TASK_IDS;
	case XDP_MAP_SLOTS:
	case XDP_MAP_CELLS:
		return (uint32_t)((o->slots + 3) / 4);
	case XDP_MAP_BACKENDS:
	case XDP_MAP_BACKEND_STATS:
		return o->backends ? (uint32_t)o->backends + LB_ROSTER_ROOM : 0;
	case XDP_MAP_TAGS:
		return conn_groups(pin_dir, o->flows);
	case XDP_MAP_CONNS:
	case XDP_MAP_CONNS6:
		return conn_groups(pin_dir, o->flows) * LB_CONN_WAYS;
	default:
		return 0;
	}
}

static uint32_t capacity_of(const struct dp_options *o, enum xdp_map map, bool grows)
{
	const char *pin_dir = o->pin_dir ?: DP_PIN_DIR;
	const uint32_t pinned = pins_entries(pin_dir, map);
	struct fl_sizes sizes;

	(void)sizes_read(pin_dir, &sizes);
	if (pinned ? sizes.halvings[map_rows[map].group] : grows && map == XDP_MAP_INDEX)
		return map_rows[map].entries;
	return pinned ?: named_entries(pin_dir, o, map) ?: map_rows[map].entries;
}

struct lb_tables sizes_capacity(const struct dp_options *o, bool grows)
{
	const uint32_t per_entry = sizeof(struct fl_slots) / sizeof(uint16_t);

	return (struct lb_tables){.ring_count = capacity_of(o, XDP_MAP_RINGS, grows),
				  .slot_count = capacity_of(o, XDP_MAP_SLOTS, grows) * per_entry,
				  .backend_count = capacity_of(o, XDP_MAP_BACKENDS, grows),
				  .index_buckets = capacity_of(o, XDP_MAP_INDEX, grows),
				  .director.cell_count = capacity_of(o, XDP_MAP_CELLS, grows) * per_entry};
}

static uint32_t new_entries(const struct dp_options *o, enum xdp_map map)
{
	return named_entries(NULL, o, map) ?: map_rows[map].entries;
}

struct lb_tables sizes_capacity_of_new(const struct dp_options *o)
{
	const uint32_t per_entry = sizeof(struct fl_slots) / sizeof(uint16_t);

	return (struct lb_tables){.ring_count = new_entries(o, XDP_MAP_RINGS),
				  .slot_count = new_entries(o, XDP_MAP_SLOTS) * per_entry,
				  .backend_count = new_entries(o, XDP_MAP_BACKENDS),
				  .index_buckets = new_entries(o, XDP_MAP_INDEX),
				  .director.cell_count = new_entries(o, XDP_MAP_CELLS) * per_entry};
}

/* Without a limit: whether a former one keeps the table from growing. */
static bool has_other_size(const struct dp_options *o, enum xdp_map map, uint64_t limit)
{
	const uint32_t pinned = pins_entries(o->pin_dir ?: DP_PIN_DIR, map);

	if (!pinned)
		return false;
	if (!limit)
		return capacity_of(o, map, false) < map_rows[map].entries;
	return pinned != new_entries(o, map);
}

int sizes_check_limits(const struct dp_options *o, const struct dp_mesh *mesh, struct error *warning)
{
	const struct {
		const char *key;
		uint64_t limit;
		enum xdp_map map;
		bool is_for_servers;
	} rows[] = {
	    {"flows", o->flows, XDP_MAP_TAGS, true},
	    {"flows", o->flows, XDP_MAP_FLOWS, false},
	    {"slots", o->slots, XDP_MAP_CELLS, true},
	    {"slots", o->slots, XDP_MAP_SLOTS, false},
	    {"backends", o->backends, XDP_MAP_BACKENDS, false},
	};
	bool has_servers = false, has_others = false;

	for (uint32_t i = 0; i < mesh->service_count; i++) {
		has_servers |= mesh->services[i].servers != NULL;
		has_others |= mesh->services[i].backend_count != 0;
	}
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const bool is_used = rows[i].is_for_servers ? has_servers : has_others;

		if (!is_used || !has_other_size(o, rows[i].map, rows[i].limit))
			continue;
		return error_set(warning, -ESTALE,
				 "limits.%s: the change takes effect at the node's next boot; "
				 "or, on one node at a time, stop the daemon, run `fairlead detach`, and start it",
				 rows[i].key);
	}
	return 0;
}

static uint32_t entries_to_load(const char *pin_dir, const struct dp_options *o, enum xdp_map map, uint8_t halvings)
{
	const uint32_t pinned = pinned_entries(pin_dir, map);

	if (pinned)
		return pinned;
	if (map == XDP_MAP_LEASES)
		return lb_lease_buckets(entries_to_load(pin_dir, o, XDP_MAP_TAGS, halvings));
	if (halvings && stays_at_full_size(o, map))
		return map_rows[map].entries;
	if (halvings)
		return map_rows[map].entries >> halvings;
	return named_entries(pin_dir, o, map) ?: map_rows[map].entries;
}

int sizes_prepare(struct bpf_object *object, const char *pin_dir, const struct dp_options *o, uint32_t features)
{
	struct fl_sizes sizes = {0};
	char path[PATH_MAX];
	int err = pin_dir ? sizes_read(pin_dir, &sizes) : 0;

	err = err == -ENOENT ? 0 : err;
	for (enum xdp_map i = 0; i < XDP_MAP_COUNT && !err; i++) {
		const struct map_row *row = &map_rows[i];
		struct bpf_map *map = map_feature(i) & features ? bpf_object__find_map_by_name(object, row->name) : NULL;
		const uint8_t halvings = row->grows ? sizes.halvings[row->group] : 0;

		if (!map || bpf_map__fd(map) >= 0)
			continue;
		err = bpf_map__set_max_entries(map, entries_to_load(pin_dir, o, i, halvings));
		if (!err && pin_dir)
			err = bpf_map__set_pin_path(map, pins_map_path(path, pin_dir, row->name));
	}
	return err;
}
