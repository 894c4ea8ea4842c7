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

#include "lbtables/lb_types.h"

enum { CELLS_PER_ENTRY = 4, ENTRIES_PER_FLOW = 2 };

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
	};
	char path[PATH_MAX];
	int err = 0;

	for (int i = 0; i < DIRECTOR_MAP_COUNT && !err; i++) {
		struct bpf_map *map = bpf_object__find_map_by_name(object, names[i]);

		if (map)
			err = bpf_map__set_max_entries(map, entries[i]);
		if (map && pin_dir && !err)
			err = bpf_map__set_pin_path(map, path_of(path, pin_dir, i));
	}
	return err;
}

static void release(struct director_maps *m, int opened)
{
	for (int i = 0; i < opened; i++) {
		if (m->at[i])
			munmap(m->at[i], m->bytes[i]);
		close(m->fd[i]);
	}
	*m = (struct director_maps){0};
}

/* Of all descriptors, which it closes on a failure. */
static int map_all(struct director_maps *m, enum director_maps_mode mode)
{
	const int access = mode == DIRECTOR_MAPS_WRITE ? PROT_READ | PROT_WRITE : PROT_READ;
	uint32_t entries[DIRECTOR_MAP_COUNT];

	for (int i = 0; i <= DIRECTOR_MAP_CONFIG; i++) {
		struct bpf_map_info info;
		int err = info_of(m->fd[i], &info);

		entries[i] = info.max_entries;
		m->bytes[i] = (size_t)info.value_size * info.max_entries;
		if (!err && mode == DIRECTOR_MAPS_GLANCE &&
		    (i == DIRECTOR_MAP_CELLS || i == DIRECTOR_MAP_TAGS || i == DIRECTOR_MAP_CONNS))
			continue;
		if (!err && (m->at[i] = mmap(NULL, m->bytes[i], access, MAP_SHARED, m->fd[i], 0)) == MAP_FAILED) {
			err = -errno;
			m->at[i] = NULL;
		}
		if (err) {
			release(m, DIRECTOR_MAP_COUNT);
			return err;
		}
	}
	m->tables = (struct lb_director_tables){
	    .director = m->at[DIRECTOR_MAP_CONFIG],
	    .pools = m->at[DIRECTOR_MAP_POOLS],
	    .cells = m->at[DIRECTOR_MAP_CELLS],
	    .servers = m->at[DIRECTOR_MAP_SERVERS],
	    .loads = m->at[DIRECTOR_MAP_LOADS],
	    .tags = m->at[DIRECTOR_MAP_TAGS],
	    .conns = m->at[DIRECTOR_MAP_CONNS],
	    .cell_count = entries[DIRECTOR_MAP_CELLS] * CELLS_PER_ENTRY,
	    .groups = entries[DIRECTOR_MAP_TAGS],
	};
	return 0;
}

static int open_from(struct director_maps *m, const char *pin_dir, const struct bpf_object *object,
		     enum director_maps_mode mode)
{
	char path[PATH_MAX];

	*m = (struct director_maps){0};
	for (int i = 0; i < DIRECTOR_MAP_COUNT; i++) {
		m->fd[i] = object ? fcntl(bpf_object__find_map_fd_by_name(object, names[i]), F_DUPFD_CLOEXEC, 0)
				  : bpf_obj_get(path_of(path, pin_dir, i));
		if (m->fd[i] < 0) {
			const int err = -errno;

			release(m, i);
			return err;
		}
	}
	return map_all(m, mode);
}

int director_maps_open(struct director_maps *m, const char *pin_dir, enum director_maps_mode mode)
{
	return open_from(m, pin_dir, NULL, mode);
}

int director_maps_of_object(struct director_maps *m, const struct bpf_object *object)
{
	return open_from(m, NULL, object, DIRECTOR_MAPS_WRITE);
}

void director_maps_close(struct director_maps *m)
{
	release(m, m->tables.director ? DIRECTOR_MAP_COUNT : 0);
}

void director_maps_unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	for (int i = 0; i < DIRECTOR_MAP_COUNT; i++)
		unlink(path_of(path, pin_dir, i));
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
	return err;
}

void director_maps_clear_server(const struct director_maps *m, uint32_t id)
{
	struct lb_task_counters *zeros = calloc((size_t)libbpf_num_possible_cpus(), sizeof(*zeros));

	if (zeros)
		bpf_map_update_elem(m->fd[DIRECTOR_MAP_SERVER_STATS], &id, zeros, BPF_ANY);
	free(zeros);
}
