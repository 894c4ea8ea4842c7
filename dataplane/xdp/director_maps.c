// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/director_maps.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/xdp/span.h"
#include "lbtables/lb_outcome_types.h"
#include "lbtables/lb_types.h"

enum { CELLS_PER_ENTRY = 4, ENTRIES_PER_FLOW = 2, RESTING_BYTES_MAX = 1 << 20 };

static const char *const names[DIRECTOR_MAP_COUNT] = {
    [DIRECTOR_MAP_POOLS] = "fl_pools",
    [DIRECTOR_MAP_CELLS] = "fl_cells",
    [DIRECTOR_MAP_SERVERS] = "fl_servers",
    [DIRECTOR_MAP_LOADS] = "fl_server_loads",
    [DIRECTOR_MAP_TAGS] = "fl_tags",
    [DIRECTOR_MAP_CONNS] = "fl_conns",
    [DIRECTOR_MAP_CONFIG] = "fl_director",
    [DIRECTOR_MAP_REASONS] = "fl_director_stats",
    [DIRECTOR_MAP_SERVER_STATS] = "fl_server_stats",
    [DIRECTOR_MAP_SERVER_OUTCOMES] = "fl_server_outcomes",
    [DIRECTOR_MAP_POOLS6] = "fl_pools6",
    [DIRECTOR_MAP_SERVERS6] = "fl_servers6",
    [DIRECTOR_MAP_CONNS6] = "fl_conns6",
};

static const char *path_of(char path[PATH_MAX], const char *pin_dir, int map)
{
	snprintf(path, PATH_MAX, "%s/maps/%s", pin_dir, names[map]);
	return path;
}

static int info_of(int fd, struct bpf_map_info *info)
{
	uint32_t length = sizeof(*info);

	memset(info, 0, sizeof(*info));
	return bpf_obj_get_info_by_fd(fd, info, &length) ? -errno : 0;
}

/* 0: it is not pinned. */
static uint32_t pinned_entries(const char *pin_dir, int map)
{
	struct bpf_map_info info = {0};
	char path[PATH_MAX];
	const int fd = pin_dir ? bpf_obj_get(path_of(path, pin_dir, map)) : -1;

	if (fd >= 0) {
		info_of(fd, &info);
		close(fd);
	}
	return info.max_entries;
}

bool director_maps_exist(const char *pin_dir)
{
	return pinned_entries(pin_dir, DIRECTOR_MAP_CONFIG) != 0;
}

static uint32_t groups_for(const char *pin_dir, uint64_t flows)
{
	uint32_t groups = pinned_entries(pin_dir, DIRECTOR_MAP_TAGS);

	if (!groups)
		groups = pinned_entries(pin_dir, DIRECTOR_MAP_CONNS) / LB_CONN_WAYS;
	if (groups || !flows)
		return groups ? groups : LB_CONN_GROUPS_DEFAULT;
	for (groups = 2; groups < LB_CONN_GROUPS_MAX && (uint64_t)groups * LB_CONN_WAYS < flows * ENTRIES_PER_FLOW;)
		groups *= 2;
	return groups;
}

static int prepare(struct bpf_object *object, const char *pin_dir, const uint32_t *entries, int first, int end)
{
	char path[PATH_MAX];
	int err = 0;

	for (int i = first; i < end && !err; i++) {
		struct bpf_map *map = bpf_object__find_map_by_name(object, names[i]);

		if (map)
			err = bpf_map__set_max_entries(map, entries[i]);
		if (map && pin_dir && !err)
			err = bpf_map__set_pin_path(map, path_of(path, pin_dir, i));
	}
	return err;
}

int director_maps_prepare(struct bpf_object *object, const char *pin_dir, uint64_t flows, uint64_t slots)
{
	const uint32_t groups = groups_for(pin_dir, flows), cells = pinned_entries(pin_dir, DIRECTOR_MAP_CELLS);
	const uint32_t entries[DIRECTOR_MAP_COUNT] = {
	    [DIRECTOR_MAP_POOLS] = LB_POOLS_MAX,
	    [DIRECTOR_MAP_CELLS] = cells ? cells : (uint32_t)((slots ? slots + 3 : LB_CELLS_DEFAULT) / CELLS_PER_ENTRY),
	    [DIRECTOR_MAP_SERVERS] = LB_SERVERS_MAX,
	    [DIRECTOR_MAP_LOADS] = LB_SERVERS_MAX,
	    [DIRECTOR_MAP_TAGS] = groups,
	    [DIRECTOR_MAP_CONNS] = groups * LB_CONN_WAYS,
	    [DIRECTOR_MAP_CONFIG] = 1,
	    [DIRECTOR_MAP_REASONS] = 1,
	    [DIRECTOR_MAP_SERVER_STATS] = LB_SERVERS_MAX,
	    [DIRECTOR_MAP_SERVER_OUTCOMES] = LB_SERVERS_MAX,
	};

	return prepare(object, pin_dir, entries, 0, DIRECTOR_MAP_COUNT4);
}

int director_maps_prepare6(const struct director_maps *m, struct bpf_object *object, const char *pin_dir)
{
	const uint32_t entries[DIRECTOR_MAP_COUNT] = {
	    [DIRECTOR_MAP_POOLS6] = LB_POOLS_MAX,
	    [DIRECTOR_MAP_SERVERS6] = LB_SERVERS_MAX,
	    [DIRECTOR_MAP_CONNS6] = m->tables.groups * LB_CONN_WAYS,
	};

	return prepare(object, pin_dir, entries, DIRECTOR_MAP_COUNT4, DIRECTOR_MAP_COUNT);
}

static void release(struct director_maps *m, int first, int end)
{
	for (int i = first; i < end; i++) {
		if (m->at[i])
			munmap(m->at[i], m->span[i]);
		earlier_close(&m->earlier[i]);
		m->at[i] = NULL;
		close(m->fd[i]);
	}
}

static int map_one(struct director_maps *m, int i, enum director_maps_mode mode)
{
	static const uint32_t ids[DIRECTOR_MAP_COUNT] = {[DIRECTOR_MAP_POOLS] = LB_POOLS_MAX, [DIRECTOR_MAP_SERVERS] = LB_SERVERS_MAX,
							 [DIRECTOR_MAP_POOLS6] = LB_POOLS_MAX, [DIRECTOR_MAP_SERVERS6] = LB_SERVERS_MAX};
	const int access = mode == DIRECTOR_MAPS_WRITE ? PROT_READ | PROT_WRITE : PROT_READ;
	const bool is_big = i == DIRECTOR_MAP_CELLS || i == DIRECTOR_MAP_TAGS || i == DIRECTOR_MAP_CONNS || i == DIRECTOR_MAP_CONNS6;
	struct bpf_map_info info;
	const int err = info_of(m->fd[i], &info);
	void *at;

	m->bytes[i] = (size_t)info.value_size * info.max_entries;
	if (err || !(info.map_flags & BPF_F_MMAPABLE) || (is_big && mode == DIRECTOR_MAPS_GLANCE))
		return err;
	m->span[i] = span_of(m->bytes[i], info.value_size, ids[i]);
	at = span_reserve(m->span[i]);
	if (at == MAP_FAILED)
		return -errno;
	m->at[i] = at;
	return mmap(at, m->bytes[i], access, MAP_SHARED | MAP_FIXED, m->fd[i], 0) == MAP_FAILED ? -errno : 0;
}

/* Where the maps come from: a loaded object, or else the pins. */
struct origin {
	const struct bpf_object *object;
	const char *pin_dir;
	enum director_maps_mode mode;
};

/* All of these maps, or none. */
static int open_range(struct director_maps *m, struct origin from, int first, int end)
{
	char path[PATH_MAX];

	for (int i = first; i < end; i++) {
		int err;

		m->fd[i] = from.object ? fcntl(bpf_object__find_map_fd_by_name(from.object, names[i]), F_DUPFD_CLOEXEC, 0)
				       : bpf_obj_get(path_of(path, from.pin_dir, i));
		err = m->fd[i] < 0 ? -errno : map_one(m, i, from.mode);
		if (err == -ENOENT && i == DIRECTOR_MAP_SERVER_OUTCOMES)
			continue;
		if (!err && !from.object)
			err = earlier_open(&m->earlier[i], path);
		if (err) {
			release(m, first, m->fd[i] < 0 ? i : i + 1);
			return err;
		}
	}
	return 0;
}

static int open_ipv6(struct director_maps *m, struct origin from)
{
	const int err = open_range(m, from, DIRECTOR_MAP_COUNT4, DIRECTOR_MAP_COUNT);

	m->tables.ipv6 =
	    (struct lb_director_tables6){m->at[DIRECTOR_MAP_POOLS6], m->at[DIRECTOR_MAP_SERVERS6], m->at[DIRECTOR_MAP_CONNS6]};
	return err;
}

static int open_ipv4(struct director_maps *m, struct origin from)
{
	int err;

	*m = (struct director_maps){0};
	err = open_range(m, from, 0, DIRECTOR_MAP_COUNT4);
	if (err)
		return err;
	m->tables = (struct lb_director_tables){
	    .director = m->at[DIRECTOR_MAP_CONFIG],
	    .pools = m->at[DIRECTOR_MAP_POOLS],
	    .cells = m->at[DIRECTOR_MAP_CELLS],
	    .servers = m->at[DIRECTOR_MAP_SERVERS],
	    .loads = m->at[DIRECTOR_MAP_LOADS],
	    .tags = m->at[DIRECTOR_MAP_TAGS],
	    .conns = m->at[DIRECTOR_MAP_CONNS],
	    .cell_count = (uint32_t)(m->bytes[DIRECTOR_MAP_CELLS] / sizeof(*m->tables.cells)),
	    .pool_count = (uint32_t)(m->bytes[DIRECTOR_MAP_POOLS] / sizeof(*m->tables.pools)),
	    .server_count = (uint32_t)(m->bytes[DIRECTOR_MAP_SERVERS] / sizeof(*m->tables.servers)),
	    .groups = (uint32_t)(m->bytes[DIRECTOR_MAP_TAGS] / sizeof(*m->tables.tags)),
	};
	return 0;
}

int director_maps_open(struct director_maps *m, const char *pin_dir, enum director_maps_mode mode)
{
	const struct origin from = {.pin_dir = pin_dir, .mode = mode};
	int err = open_ipv4(m, from);

	if (err)
		return err;
	err = open_ipv6(m, from);
	if (!err || err == -ENOENT)
		return 0;
	director_maps_close(m);
	return err;
}

int director_maps_of_object(struct director_maps *m, const struct bpf_object *object)
{
	return open_ipv4(m, (struct origin){.object = object, .mode = DIRECTOR_MAPS_WRITE});
}

int director_maps_add6(struct director_maps *m, const struct bpf_object *object)
{
	return m->tables.ipv6.pools ? 0 : open_ipv6(m, (struct origin){.object = object, .mode = DIRECTOR_MAPS_WRITE});
}

/* Larger ones would take too long to map again each second. */
static bool is_resting(const struct director_maps *m, int i)
{
	return m->rests && m->at[i] && m->bytes[i] <= RESTING_BYTES_MAX &&
	       (i == DIRECTOR_MAP_CELLS || i == DIRECTOR_MAP_CONNS || i == DIRECTOR_MAP_CONNS6);
}

void director_maps_rest(struct director_maps *m)
{
	m->rests = m->may_rest;
	for (int i = 0; i < DIRECTOR_MAP_COUNT; i++)
		if (is_resting(m, i))
			(void)mmap(m->at[i], m->bytes[i], PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED, -1, 0);
}

int director_maps_wake(struct director_maps *m)
{
	for (int i = 0; i < DIRECTOR_MAP_COUNT; i++)
		if (is_resting(m, i) &&
		    mmap(m->at[i], m->bytes[i], PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, m->fd[i], 0) == MAP_FAILED)
			return -errno;
	m->rests = false;
	return 0;
}

void director_maps_close(struct director_maps *m)
{
	if (m->tables.director)
		release(m, 0, m->tables.ipv6.pools ? DIRECTOR_MAP_COUNT : DIRECTOR_MAP_COUNT4);
	*m = (struct director_maps){0};
}

int director_maps_sum(const struct director_maps *m, enum director_map map, uint32_t index, void *out, size_t size)
{
	const size_t cpus = (size_t)libbpf_num_possible_cpus(), words = size / sizeof(uint64_t);
	uint64_t *values = calloc(cpus, size), *sum = out;
	const int err = !values ? -ENOMEM : bpf_map_lookup_elem(m->fd[map], &index, values) ? -errno : 0;

	memset(out, 0, size);
	for (size_t i = 0; !err && i < cpus * words; i++)
		sum[i % words] += values[i];
	free(values);
	return err ?: earlier_add(&m->earlier[map], index, 1, out, size);
}

void director_maps_clear_server(const struct director_maps *m, uint32_t id)
{
	struct lb_outcome_counters *zeros = calloc((size_t)libbpf_num_possible_cpus(), sizeof(*zeros)); /* the larger */

	for (int map = DIRECTOR_MAP_SERVER_STATS; zeros && map <= DIRECTOR_MAP_SERVER_OUTCOMES; map++) {
		earlier_clear(&m->earlier[map], id, sizeof(*zeros));
		bpf_map_update_elem(m->fd[map], &id, zeros, BPF_ANY);
	}
	free(zeros);
}
