// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/mirror.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { ROOM_MIN = 64, KEY_MAX = 64 };

static size_t entry_size(const struct mirror *m)
{
	return m->key_size + m->value_size;
}

struct mirror mirror_like(const struct mirror *mirror)
{
	return (struct mirror){.key_size = mirror->key_size, .value_size = mirror->value_size};
}

void mirror_free(struct mirror *mirror)
{
	free(mirror->entries);
	*mirror = mirror_like(mirror);
}

int mirror_add(struct mirror *m, const void *key, const void *value)
{
	uint8_t *to;

	if (m->count == m->room) {
		const uint32_t room = m->room ? m->room * 2 : ROOM_MIN;
		uint8_t *larger = reallocarray(m->entries, room, entry_size(m));

		if (!larger)
			return -ENOMEM;
		m->entries = larger;
		m->room = room;
	}
	to = mirror_at(m, m->count++);
	memcpy(to, key, m->key_size);
	memcpy(to + m->key_size, value, m->value_size);
	return 0;
}

static int compare(const void *a, const void *b, void *mirror)
{
	return memcmp(a, b, ((const struct mirror *)mirror)->key_size);
}

void mirror_sort(struct mirror *m)
{
	uint32_t count = 0;

	for (uint32_t i = 1; i < m->count; i++)
		if (compare(mirror_at(m, i - 1), mirror_at(m, i), m) >= 0) {
			qsort_r(m->entries, m->count, entry_size(m), compare, m);
			break;
		}
	for (uint32_t i = 0; i < m->count; i++)
		if (!count || compare(mirror_at(m, count - 1), mirror_at(m, i), m))
			memmove(mirror_at(m, count++), mirror_at(m, i), entry_size(m));
	m->count = count;
}

const void *mirror_find(const struct mirror *m, const void *key)
{
	uint32_t low = 0, high = m->count;

	while (low < high) {
		const uint32_t middle = low + (high - low) / 2;
		const uint8_t *at = mirror_at(m, middle);
		const int order = memcmp(key, at, m->key_size);

		if (!order)
			return at + m->key_size;
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

int mirror_read(struct mirror *m, int map)
{
	uint8_t key[KEY_MAX], value[KEY_MAX];
	int err = 0;

	if (m->known)
		return 0;
	mirror_free(m);
	while (!err && !bpf_map_get_next_key(map, m->count ? key : NULL, key))
		err = bpf_map_lookup_elem(map, key, value) ? -errno : mirror_add(m, key, value);
	if (!err && errno != ENOENT) /* that is the map's end */
		err = -errno;
	mirror_sort(m);
	m->known = !err;
	return err;
}

/* Entries of one that the other lacks, or has otherwise; write: they are put into the map, else
 * taken out. */
static int pass(const struct mirror *one, const struct mirror *other, int map, bool write)
{
	uint32_t j = 0;

	for (uint32_t i = 0; i < one->count; i++) {
		uint8_t *entry = mirror_at(one, i);
		int order = 1, err;

		while (j < other->count &&
		       (order = compare(entry, mirror_at(other, j), (void *)one)) > 0)
			j++;
		if (j == other->count)
			order = 1;
		if (!order && (!write || !memcmp(entry, mirror_at(other, j), entry_size(one))))
			continue;
		err = write ? bpf_map_update_elem(map, entry, entry + one->key_size, BPF_ANY)
			    : bpf_map_delete_elem(map, entry);
		if (err && (write || errno != ENOENT))
			return -errno;
	}
	return 0;
}

int mirror_apply(struct mirror *now, int map, uint32_t max, struct mirror *wanted)
{
	int err = mirror_read(now, map);
	bool room;

	mirror_sort(wanted);
	room = (uint64_t)now->count + wanted->count <= max;
	if (!err && !room)
		err = pass(now, wanted, map, false);
	if (!err)
		err = pass(wanted, now, map, true);
	if (!err && room)
		err = pass(now, wanted, map, false);
	mirror_free(now);
	if (err) /* it is read again */
		return err;
	*now = *wanted;
	now->known = true;
	*wanted = mirror_like(now);
	return 0;
}
