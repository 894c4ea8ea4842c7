/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/kernel/load/maps.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/kernel/load/pins.h"

enum {
	REACH_STEP = 256 << 10,      /* mappings side by side are not joined, so not too small; a small cluster needs one of each */
	RESTING_BYTES_MAX = 2 << 20, /* the first fl_conns; a larger table would take too long to map again each second */
	SLOTS_PER_ENTRY = sizeof(struct fl_slots) / sizeof(uint16_t),
};

static bool is_reached(enum xdp_map map)
{
	return map_rows[map].mapping >= MAPPING_FRONT && map_rows[map].mapping <= MAPPING_RARELY;
}

static bool may_rest(const struct xdp_maps *m, enum xdp_map map)
{
	const enum map_mapping mapping = map_rows[map].mapping;

	return mapping == MAPPING_AWAKE || mapping == MAPPING_FRONT_AWAKE || mapping == MAPPING_RARELY ||
	       (mapping == MAPPING_LARGE_AWAKE && m->is_small && m->bytes[map] <= RESTING_BYTES_MAX);
}

static bool describes_backends(enum xdp_map map)
{
	return map == XDP_MAP_CONFIG || map == XDP_MAP_TASKS || map == XDP_MAP_POOLS || map == XDP_MAP_SERVERS ||
	       map == XDP_MAP_DIRECTOR || map == XDP_MAP_DIRECTOR_STATE;
}

static bool is_left_out(const struct xdp_maps *m, enum xdp_map map)
{
	if (m->mode == XDP_MAPS_BACKENDS)
		return !describes_backends(map);
	return m->mode == XDP_MAPS_GLANCE && map_rows[map].mapping >= MAPPING_LARGE && !m->has_server_flows;
}

/* Addresses that lead nowhere yet. */
static void *reserve(void *at, size_t bytes, int access)
{
	return mmap(at, bytes, access, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | (at ? MAP_FIXED : 0), -1, 0);
}

static int map_part(const struct xdp_maps *m, enum xdp_map map, size_t from, size_t to)
{
	const int access = m->mode == XDP_MAPS_WRITE || map == XDP_MAP_FLOODS ? PROT_READ | PROT_WRITE : PROT_READ;
	char *at = (char *)m->at[map] + from;
	int err;

	if (mmap(at, to - from, access, MAP_SHARED | MAP_FIXED, m->fd[map], (off_t)from) != MAP_FAILED)
		return 0;
	err = -errno;
	reserve(at, to - from, PROT_NONE); /* it may have gone first */
	return err;
}

static void unmap(struct xdp_maps *m, enum xdp_map map)
{
	if (m->at[map])
		munmap(m->at[map], m->span[map]);
	m->at[map] = NULL;
	m->here[map] = 0;
}

/* A table that ids index may be smaller than the highest id. Behind its end a reader finds zeros, which are free entries. */
static int map_table(struct xdp_maps *m, enum xdp_map map)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);
	struct bpf_map_info info = {0};
	size_t entry_size, full;
	void *at;
	int err = bpf_obj_get_info_by_fd(m->fd[map], &info, &(uint32_t){sizeof(info)});

	if (err)
		return err;
	entry_size = (size_t)(info.value_size + 7) / 8 * 8;
	full = entry_size * map_rows[map].entries;
	m->entries[map] = info.max_entries;
	m->bytes[map] = (entry_size * info.max_entries + page - 1) / page * page;
	m->span[map] = m->bytes[map] > full ? m->bytes[map] : full;
	if (is_left_out(m, map))
		return 0;
	at = reserve(NULL, m->span[map], PROT_READ);
	if (at == MAP_FAILED)
		return -errno;
	m->at[map] = at;
	m->here[map] = m->mode != XDP_MAPS_READ && is_reached(map) ? 0 : m->bytes[map];
	if (m->here[map])
		err = map_part(m, map, 0, m->here[map]);
	else if (reserve(at, m->bytes[map], PROT_NONE) == MAP_FAILED)
		err = -errno;
	if (err)
		unmap(m, map);
	return err;
}

static int reach_map(struct xdp_maps *m, enum xdp_map map, size_t end)
{
	int err;

	if (end <= m->here[map] || !m->at[map] || m->here[map] == m->bytes[map])
		return 0;
	end = (end + REACH_STEP - 1) / REACH_STEP * REACH_STEP;
	if (end > m->bytes[map])
		end = m->bytes[map];
	err = map_part(m, map, m->here[map], end);
	if (!err)
		m->here[map] = end;
	return err;
}

static int reach(struct lb_tables *tables, enum lb_part part, uint32_t count)
{
	static const struct {
		enum xdp_map map;
		size_t size;
	} parts[LB_PARTS] = {
	    [LB_PART_RINGS] = {XDP_MAP_RINGS, sizeof(struct lb_ring)},
	    [LB_PART_SLOTS] = {XDP_MAP_SLOTS, sizeof(uint16_t)},
	    [LB_PART_BACKENDS] = {XDP_MAP_BACKENDS, sizeof(union lb_backend)},
	    [LB_PART_ACCESS] = {XDP_MAP_ACCESS, sizeof(struct lb_access)},
	    [LB_PART_FLOWS] = {XDP_MAP_FLOWS, sizeof(struct lb_flow_bucket)},
	    [LB_PART_FLOWS6] = {XDP_MAP_FLOWS6, sizeof(struct lb_flow_bucket6)},
	};
	struct xdp_maps *m = (struct xdp_maps *)((char *)tables - offsetof(struct xdp_maps, tables));
	int err;

	if ((part == LB_PART_ACCESS || part == LB_PART_FLOWS6) && count > m->entries[parts[part].map])
		return -ENOSPC;
	err = reach_map(m, parts[part].map, count * parts[part].size);
	if (err || part != LB_PART_RINGS)
		return err;
	return reach_map(m, XDP_MAP_SETTINGS, count * sizeof(struct lb_settings));
}

int xdp_maps_reach_census(struct xdp_maps *m)
{
	int err = reach(&m->tables, LB_PART_FLOWS, m->tables.config->flow_mask + 1);

	if (!err && m->tables.ipv6.config)
		err = reach(&m->tables, LB_PART_FLOWS6, m->tables.ipv6.config->flow_mask + 1);
	if (!err)
		err = reach_map(m, XDP_MAP_LOADS, m->bytes[XDP_MAP_LOADS]);
	return err ? err : reach_map(m, XDP_MAP_BINDINGS, m->bytes[XDP_MAP_BINDINGS]);
}

void xdp_maps_rest(struct xdp_maps *m)
{
	for (enum xdp_map i = 0; i < XDP_MAP_COUNT; i++) {
		if (!m->here[i] || m->rests[i] || !may_rest(m, i))
			continue;
		reserve(m->at[i], m->here[i], PROT_NONE);
		if (map_rows[i].mapping == MAPPING_RARELY)
			m->here[i] = 0;
		else
			m->rests[i] = true;
	}
}

int xdp_maps_wake_one(struct xdp_maps *m, enum xdp_map map)
{
	const int err = m->rests[map] ? map_part(m, map, 0, m->here[map]) : 0;

	m->rests[map] = err != 0;
	return err;
}

static int wake(struct xdp_maps *m, uint32_t features)
{
	int err = 0;

	for (enum xdp_map i = 0; i < XDP_MAP_COUNT && !err; i++)
		if (map_feature(i) & features)
			err = xdp_maps_wake_one(m, i);
	return err;
}

int xdp_maps_wake(struct xdp_maps *m)
{
	return wake(m, FOR_PINNED);
}

int xdp_maps_wake_servers(struct xdp_maps *m)
{
	return wake(m, FOR_SERVERS | FOR_SERVERS6);
}

struct lb_floods *xdp_maps_floods(struct xdp_maps *m)
{
	const int err = m->at[XDP_MAP_FLOODS] ? 0 : map_table(m, XDP_MAP_FLOODS);

	errno = -err;
	return m->at[XDP_MAP_FLOODS];
}

/* A writer takes only the ids that have counters. */
static uint32_t usable_entries(const struct xdp_maps *m, enum xdp_map table, enum xdp_map counters)
{
	struct bpf_map_info info = {0};

	if (m->mode != XDP_MAPS_WRITE || !m->entries[table])
		return m->entries[table];
	if (bpf_obj_get_info_by_fd(m->fd[counters], &info, &(uint32_t){sizeof(info)}))
		return m->entries[table];
	return info.max_entries < m->entries[table] ? info.max_entries : m->entries[table];
}

static void fill_tables(struct xdp_maps *m)
{
	const uint32_t *entries = m->entries;
	void *const *at = m->at;

	m->tables = (struct lb_tables){
	    .config = at[XDP_MAP_CONFIG],
	    .ports = at[XDP_MAP_PORTS],
	    .rings = at[XDP_MAP_RINGS],
	    .settings = at[XDP_MAP_SETTINGS],
	    .slots = at[XDP_MAP_SLOTS],
	    .backends = at[XDP_MAP_BACKENDS],
	    .tasks = at[XDP_MAP_TASKS],
	    .vias = at[XDP_MAP_VIAS],
	    .index = at[XDP_MAP_INDEX],
	    .access = at[XDP_MAP_ACCESS],
	    .flows = at[XDP_MAP_FLOWS],
	    .loads = at[XDP_MAP_LOADS],
	    .bindings = at[XDP_MAP_BINDINGS],
	    .binding_buckets = entries[XDP_MAP_BINDINGS],
	    .ring_count = entries[XDP_MAP_RINGS],
	    .slot_count = entries[XDP_MAP_SLOTS] * SLOTS_PER_ENTRY,
	    .backend_count = usable_entries(m, XDP_MAP_BACKENDS, XDP_MAP_BACKEND_STATS),
	    .index_buckets = entries[XDP_MAP_INDEX],
	    .flow_buckets = entries[XDP_MAP_FLOWS],
	    .reach = m->mode == XDP_MAPS_READ ? NULL : reach,
	    .ipv6.config = at[XDP_MAP_CONFIG6],
	    .ipv6.ports = at[XDP_MAP_PORTS6],
	    .ipv6.settings = at[XDP_MAP_SETTINGS6],
	    .ipv6.addresses = at[XDP_MAP_ADDRESSES6],
	    .ipv6.tasks = at[XDP_MAP_TASKS6],
	    .ipv6.flows = at[XDP_MAP_FLOWS6],
	    .ipv6.flow_buckets = entries[XDP_MAP_FLOWS6],
	    .director.director = at[XDP_MAP_DIRECTOR],
	    .director.state = at[XDP_MAP_DIRECTOR_STATE],
	    .director.pools = at[XDP_MAP_POOLS],
	    .director.cells = at[XDP_MAP_CELLS],
	    .director.servers = at[XDP_MAP_SERVERS],
	    .director.loads = at[XDP_MAP_SERVER_LOADS],
	    .director.tags = at[XDP_MAP_TAGS],
	    .director.conns = at[XDP_MAP_CONNS],
	    .director.leases = at[XDP_MAP_LEASES],
	    .director.cell_count = entries[XDP_MAP_CELLS] * SLOTS_PER_ENTRY,
	    .director.pool_count = entries[XDP_MAP_POOLS],
	    .director.server_count = usable_entries(m, XDP_MAP_SERVERS, XDP_MAP_SERVER_STATS),
	    .director.groups = entries[XDP_MAP_TAGS],
	    .director.ipv6 = {at[XDP_MAP_POOLS6], at[XDP_MAP_SERVERS6], at[XDP_MAP_CONNS6]},
	};
}

void xdp_maps_reach_server_flows(struct xdp_maps *m)
{
	m->has_server_flows = true;
	if (m->at[XDP_MAP_DIRECTOR] && !m->at[XDP_MAP_TAGS] && !map_table(m, XDP_MAP_TAGS) && !map_table(m, XDP_MAP_CONNS))
		fill_tables(m);
}

int xdp_maps_reach_server_flows6(struct xdp_maps *m)
{
	const int err = m->entries[XDP_MAP_CONNS6] && !m->at[XDP_MAP_CONNS6] ? map_table(m, XDP_MAP_CONNS6) : 0;

	fill_tables(m);
	return err;
}

static void begin(struct xdp_maps *m, enum xdp_maps_mode mode)
{
	for (int i = 0; !m->cpus && i < XDP_MAP_COUNT; i++)
		m->fd[i] = -1;
	m->cpus = libbpf_num_possible_cpus();
	m->mode = mode;
}

static void close_map(struct xdp_maps *m, enum xdp_map map)
{
	unmap(m, map);
	earlier_close(&m->earlier[map]);
	if (m->fd[map] >= 0)
		close(m->fd[map]);
	m->fd[map] = -1;
	m->entries[map] = 0;
	m->rests[map] = false;
}

void xdp_maps_drop(struct xdp_maps *m, uint32_t features)
{
	for (enum xdp_map i = 0; m->cpus && i < XDP_MAP_COUNT; i++)
		if (map_feature(i) & features)
			close_map(m, i);
}

void xdp_maps_close(struct xdp_maps *m)
{
	xdp_maps_drop(m, UINT32_MAX);
	fill_tables(m);
}

/* fd: a descriptor, or a negative errno. */
static int add(struct xdp_maps *m, enum xdp_map map, int fd)
{
	m->fd[map] = fd < 0 ? -1 : fd;
	return fd < 0 ? fd : map_rows[map].mapping == MAPPING_NEVER ? 0 : map_table(m, map);
}

/* The daemon of an earlier release may still run. Its programs then refer to none of the maps that it lacks. */
static bool may_lack(const struct xdp_maps *m, enum xdp_map map)
{
	if (map == XDP_MAP_DIRECTOR_STATE || map == XDP_MAP_LEASES)
		return m->mode != XDP_MAPS_WRITE;
	return map > XDP_MAP_TASK_STATS &&
	       (map_rows[map].mapping == MAPPING_NEVER || (map_feature(map) == FOR_NODE && m->mode != XDP_MAPS_WRITE));
}

/* A feature has all of its tables, or none. */
static int open_pinned(struct xdp_maps *m, const char *pin_dir, uint32_t features, struct error *error)
{
	char path[PATH_MAX];

	for (enum xdp_map i = 0; i < XDP_MAP_COUNT; i++) {
		int err = map_feature(i) & features && m->fd[i] < 0 ? add(m, i, pins_open_map(pin_dir, i, NULL)) : 0;

		if (!err && m->fd[i] >= 0 && map_rows[i].carry == CARRY_COUNTERS)
			err = earlier_open(&m->earlier[i], pins_map_path(path, pin_dir, map_rows[i].name));
		if (!err || (err == -ENOENT && may_lack(m, i)))
			continue;
		if (err != -ENOENT)
			return error_set(error, err, "cannot open %s/maps/%s: %s", pin_dir, map_rows[i].name, strerror(-err));
		if (map_feature(i) == FOR_NODE)
			return error_set(error, err, "no data plane is pinned under %s; start it with fairleadd --static mesh.json",
					 pin_dir);
		xdp_maps_drop(m, map_feature(i));
		features &= ~(uint32_t)map_feature(i);
	}
	fill_tables(m);
	return 0;
}

static ino_t folder_of(const char *pin_dir)
{
	char path[PATH_MAX];
	struct stat folder;

	return stat(pins_map_path(path, pin_dir, ""), &folder) ? 0 : folder.st_ino;
}

/* A growth exchanges the folder, and maps of two generations do not fit each other. */
static int open_generation(struct xdp_maps *m, const char *pin_dir, uint32_t features, struct error *error)
{
	for (;;) {
		const ino_t folder = folder_of(pin_dir);
		const int err = open_pinned(m, pin_dir, features, error);
		const bool is_same = folder == folder_of(pin_dir);

		if (err || !is_same)
			xdp_maps_drop(m, features);
		if (is_same)
			return err;
	}
}

int xdp_maps_open(struct xdp_maps *m, const char *pin_dir, enum xdp_maps_mode mode, struct error *error)
{
	begin(m, mode);
	return open_generation(m, pin_dir, FOR_PINNED, error);
}

int xdp_maps_open_servers(struct xdp_maps *m, const char *pin_dir, struct error *error)
{
	begin(m, XDP_MAPS_WRITE);
	return open_generation(m, pin_dir, FOR_SERVERS | FOR_SERVERS6, error);
}

int xdp_maps_adopt(struct xdp_maps *m, const struct bpf_object *object, uint32_t features)
{
	bool is_new[XDP_MAP_COUNT] = {0};
	int err = 0;

	begin(m, XDP_MAPS_WRITE);
	for (enum xdp_map i = 0; i < XDP_MAP_COUNT && !err; i++) {
		const int fd =
		    map_feature(i) & features && m->fd[i] < 0 ? bpf_object__find_map_fd_by_name(object, map_rows[i].name) : -1;
		const int copy = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1); /* libbpf takes 0 for none */

		is_new[i] = fd >= 0;
		err = is_new[i] ? add(m, i, copy < 0 ? -errno : copy) : 0;
	}
	for (enum xdp_map i = 0; i < XDP_MAP_COUNT && err; i++)
		if (is_new[i])
			close_map(m, i);
	fill_tables(m);
	return err;
}

int xdp_maps_share(const struct xdp_maps *m, struct bpf_object *object)
{
	int err = 0;

	for (enum xdp_map i = 0; m->cpus && i < XDP_MAP_COUNT && !err; i++) {
		struct bpf_map *map = bpf_object__find_map_by_name(object, map_rows[i].name);
		const int fd =
		    m->fd[i == XDP_MAP_IPV6_DISPATCHED ? XDP_MAP_IPV6_XDP : i]; /* one program is attached, of either kind */

		if (map && fd >= 0)
			err = bpf_map__reuse_fd(map, fd);
		else if (map && m->tables.config &&
			 map_feature(i) == FOR_NODE) /* it would get a table of its own, which nothing fills */
			err = -EBADF;
	}
	return err;
}
