// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/carry.h"

#include <bpf/bpf.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/kernel/load/earlier.h"
#include "dataplane/kernel/load/pins.h"
#include "lbtables/packet/lb_hash.h"

enum { WORDS_MAX = sizeof(struct lb_flow_bucket) / sizeof(uint64_t), SAMPLE = 64 }; /* no key or value is longer */

struct map {
	int fd;
	struct bpf_map_info info;
};

static int map_open(struct map *m, const char *pin_dir, enum xdp_map map)
{
	m->fd = pins_open_map(pin_dir, map, &m->info);
	return m->fd < 0 ? m->fd : 0;
}

static void map_close(const struct map *m)
{
	if (m->fd >= 0)
		close(m->fd);
}

static size_t map_bytes(const struct map *m)
{
	return (size_t)((m->info.value_size + 7) / 8 * 8) * m->info.max_entries;
}

static int copy_array(const struct map *to, const struct map *from, enum map_carry carry, uint64_t table_key)
{
	void *old = mmap(NULL, map_bytes(from), PROT_READ, MAP_SHARED, from->fd, 0);
	void *new = old == MAP_FAILED ? old : mmap(NULL, map_bytes(to), PROT_READ | PROT_WRITE, MAP_SHARED, to->fd, 0);
	const int err = new == MAP_FAILED ? -errno : 0;

	if (!err && carry == CARRY_INDEX)
		tables_index_rehash(new, to->info.max_entries, old, from->info.max_entries, table_key);
	else if (!err)
		memcpy(new, old, map_bytes(from));
	if (new != MAP_FAILED)
		munmap(new, map_bytes(to));
	if (old != MAP_FAILED)
		munmap(old, map_bytes(from));
	return err;
}

/* A key that goes meanwhile sends the walk back to the first one, hence the bound. */
static int merge_keys(const struct map *to, const struct map *from)
{
	uint64_t key[WORDS_MAX], value[WORDS_MAX];

	for (uint32_t i = 0; i < 4 * from->info.max_entries && !bpf_map_get_next_key(from->fd, i ? key : NULL, key); i++)
		if (!bpf_map_lookup_elem(from->fd, key, value) && bpf_map_update_elem(to->fd, key, value, BPF_NOEXIST) &&
		    errno != EEXIST && errno != E2BIG)
			return -errno;
	return 0;
}

static uint32_t way_words(const struct map *cache, enum fl_size group)
{
	return (group == FL_SIZE_SOCKETS ? cache->info.value_size : (uint32_t)sizeof(struct lb_flow)) / (uint32_t)sizeof(uint64_t);
}
_Static_assert(sizeof(struct lb_redirect) == sizeof(struct lb_flow), "");

/* A bucket without a free way has newer entries. */
static void cache_add(const struct map *to, uint32_t hash, const uint64_t *way, uint32_t words)
{
	const uint32_t index = hash & (to->info.max_entries - 1), end = to->info.value_size / (uint32_t)sizeof(uint64_t);
	uint64_t bucket[WORDS_MAX];
	uint32_t vacant = end;

	if (bpf_map_lookup_elem(to->fd, &index, bucket))
		return;
	for (uint32_t w = 0; w < end; w += words) {
		if (bucket[w] == way[0])
			return;
		vacant = bucket[w] ? vacant : w;
	}
	if (vacant == end)
		return;
	memcpy(&bucket[vacant], way, words * sizeof(*way));
	(void)bpf_map_update_elem(to->fd, &index, bucket, BPF_ANY);
}

static void merge_cache(const struct map *to, const struct map *from, enum fl_size group, uint64_t table_key)
{
	const uint32_t words = way_words(from, group);
	uint64_t bucket[WORDS_MAX];

	for (uint32_t b = 0; !bpf_map_lookup_elem(from->fd, &b, bucket); b++)
		for (const uint64_t *way = bucket; way < bucket + from->info.value_size / sizeof(*way); way += words)
			if (*way && *way != LB_FLOW_BUSY)
				cache_add(to, group == FL_SIZE_BINDINGS ? lb_table_hash(table_key, *way) : (uint32_t)*way, way,
					  words);
}

int carry_group(const char *to_dir, const char *from_dir, enum fl_size group, uint64_t table_key)
{
	int err = 0;

	for (enum xdp_map i = 0; i < XDP_MAP_COUNT && !err; i++) {
		const struct map_row *row = &map_rows[i];
		struct map to = {.fd = -1}, from;

		if (row->group != group || (row->carry != CARRY_KEYS && row->carry != CARRY_CACHE))
			continue;
		err = map_open(&from, from_dir, i) ?: map_open(&to, to_dir, i);
		if (!err && to.info.id != from.info.id && row->carry == CARRY_KEYS)
			err = merge_keys(&to, &from);
		else if (!err && to.info.id != from.info.id)
			merge_cache(&to, &from, group, table_key);
		map_close(&to);
		map_close(&from);
		err = err == -ENOENT ? 0 : err;
	}
	return err;
}

uint32_t carry_cache_percent(const char *pin_dir, enum fl_size group)
{
	uint32_t used = 0, ways = 0;
	uint64_t bucket[WORDS_MAX];
	struct map cache;

	if (map_open(&cache, pin_dir, map_of_group(group)))
		return 0;
	for (uint32_t i = 0;
	     i < SAMPLE && !bpf_map_lookup_elem(cache.fd, &(uint32_t){i * (cache.info.max_entries / SAMPLE)}, bucket); i++)
		for (uint32_t w = 0; w < cache.info.value_size / sizeof(*bucket); w += way_words(&cache, group), ways++)
			used += bucket[w] != 0;
	map_close(&cache);
	return ways ? used * 100 / ways : 0;
}

/* The same maps under the same names. The record is written last, and shows that the folder is complete. */
static int link_all(const char *to, const char *from)
{
	char old[PATH_MAX], new[PATH_MAX];
	DIR *folder = opendir(pins_map_path(old, from, ""));
	int err = 0;

	if (!folder)
		return -errno;
	for (const struct dirent *e; !err && (e = readdir(folder));)
		if (e->d_name[0] != '.' && strcmp(e->d_name, map_rows[XDP_MAP_SIZES].name) != 0 &&
		    link(pins_map_path(old, from, e->d_name), pins_map_path(new, to, e->d_name)))
			err = -errno;
	closedir(folder);
	return err;
}

/* Puts a new map in place of the one that is pinned there. */
static int renew(const char *pin_dir, enum xdp_map map, uint32_t entries, uint64_t table_key)
{
	const struct map_row *row = &map_rows[map];
	LIBBPF_OPTS(bpf_map_create_opts, options);
	char path[PATH_MAX];
	struct map from, to;
	int err = map_open(&from, pin_dir, map);

	if (err)
		return err == -ENOENT ? 0 : err; /* the loader makes it when it is needed */
	to.info = from.info;
	to.info.max_entries = entries > from.info.max_entries ? entries : from.info.max_entries;
	options.map_flags = from.info.map_flags;
	to.fd =
	    bpf_map_create(from.info.type, from.info.name, from.info.key_size, from.info.value_size, to.info.max_entries, &options);
	pins_map_path(path, pin_dir, row->name);
	err = to.fd < 0 ? to.fd : unlink(path) || bpf_obj_pin(to.fd, path) ? -errno : 0;
	if (!err && row->carry == CARRY_COUNTERS)
		err = earlier_pin(from.fd, path);
	if (!err && (row->carry == CARRY_BYTES || row->carry == CARRY_INDEX))
		err = copy_array(&to, &from, row->carry, table_key);
	map_close(&to);
	map_close(&from);
	return err;
}

static uint32_t next_entries(const struct map_row *row, const struct fl_sizes *next)
{
	return row->grows ? row->entries >> next->halvings[row->group] : 0;
}

static bool needs_renewal(const char *pin_dir, enum xdp_map map, const struct fl_sizes *now, const struct fl_sizes *next)
{
	const struct map_row *row = &map_rows[map];

	if (!row->is_renewed)
		return false;
	if (row->group == FL_SIZE_COUNT)
		return true;
	if (next->halvings[row->group] == now->halvings[row->group])
		return false;
	if (row->grows && row->carry == CARRY_BYTES) /* dp_options.keeps_tables has made it at full size */
		return pins_entries(pin_dir, map) != row->entries;
	return true;
}

static int renew_config(const char *pin_dir, struct lb_config config, const struct fl_sizes *now, const struct fl_sizes *next)
{
	const int err = renew(pin_dir, XDP_MAP_CONFIG, 0, 0);

	if (err)
		return err;
	if (config.index_mask && next->halvings[FL_SIZE_INDEX] != now->halvings[FL_SIZE_INDEX])
		config.index_mask = sizes_entries(next, FL_SIZE_INDEX) - 1;
	return pins_write_config(pin_dir, &config);
}

int carry_stage(const char *to, const char *from, const struct fl_sizes *now, const struct fl_sizes *next)
{
	struct lb_config config;
	int err = link_all(to, from) ?: pins_read_config(from, &config);
	bool has_new_table = false;

	for (enum xdp_map i = 0; i < XDP_MAP_COUNT && !err; i++) {
		const struct map_row *row = &map_rows[i];

		if (i == XDP_MAP_CONFIG || !needs_renewal(to, i, now, next))
			continue;
		err = renew(to, i, next_entries(row, next), config.table_key);
		if (row->grows && row->carry != CARRY_COUNTERS && pins_entries(to, i))
			has_new_table = true;
	}
	if (!err && has_new_table) /* else fairlead-dpdk may go on with the one that it has mapped */
		err = renew_config(to, config, now, next);
	return err ?: sizes_write(to, next);
}
