/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_MIRROR_H
#define FL_DATAPLANE_KERNEL_APPLY_MIRROR_H
/*
 * A BPF map of small entries as this process knows it: sorted, each a key and behind it a value.
 * The map outlives the daemon; the next one reads it once, and from then on an apply writes only
 * what differs.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct mirror {
	uint32_t key_size, value_size;
	uint32_t count, room;
	uint8_t *entries; /* sorted by the keys' bytes: numbers in network order are in theirs */
	bool known;       /* they are the map's */
};

/* An empty list of the same kind. */
struct mirror mirror_like(const struct mirror *mirror);
/* 0 or -ENOMEM. In any order; the next call sorts. */
int mirror_add(struct mirror *mirror, const void *key, const void *value);
/* Sorts them, where they are not, and of doubles leaves the first. */
void mirror_sort(struct mirror *mirror);
static inline void *mirror_at(const struct mirror *mirror, uint32_t i)
{
	return mirror->entries + (size_t)i * (mirror->key_size + mirror->value_size);
}
/* A sorted one's value, or NULL. */
const void *mirror_find(const struct mirror *mirror, const void *key);

/* Reads the map, unless it is known. 0 or a negative errno. */
int mirror_read(struct mirror *mirror, int map);
/* Makes the map, which has room for max entries, and mirror the same as wanted, which is empty
 * afterwards. New entries come before others go, if there is room for both. 0 or a negative errno,
 * -E2BIG: too many; it may be tried again. */
int mirror_apply(struct mirror *mirror, int map, uint32_t max, struct mirror *wanted);
void mirror_free(struct mirror *mirror);
#endif
