/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_SIZES_H
#define FL_DATAPLANE_XDP_SIZES_H
/*
 * How large each map is. The pinned struct fl_sizes says for each group of maps how often its full size is halved. A
 * group with 0 never changes: it has the default size, or the one that the user or an earlier release gave it.
 */
#include "bpf/sizes.h"
#include "dataplane/dataplane.h"

/* How a map's contents get into its successor (carry.h). */
enum sizes_carry {
	CARRY_NOTHING,
	CARRY_BYTES,    /* an array that the writer fills */
	CARRY_INDEX,    /* rehashed */
	CARRY_COUNTERS, /* earlier.h */
	CARRY_KEYS,     /* a hash map */
	CARRY_CACHE,    /* rehashed; each way begins with its key */
	CARRY_FLOWS,    /* by flows_merge or director_merge */
};

struct sizes_map {
	const char *name;
	enum fl_size group; /* FL_SIZE_COUNT: each growth renews it */
	uint32_t full;      /* entries; 0: it is renewed with its group, at the same size */
	enum sizes_carry carry;
};
extern const struct sizes_map sizes_maps[]; /* ends with a NULL name */

struct bpf_object;

/* Pins the record unless it is there, and reads it. New tables are small if options->grows. 0 or a negative errno. */
int sizes_begin(const char *pin_dir, const struct dp_options *options, struct fl_sizes *sizes);
/* 0 or a negative errno; *sizes is all zeros then. */
int sizes_read(const char *pin_dir, struct fl_sizes *sizes);
int sizes_write(const char *pin_dir, const struct fl_sizes *sizes);
/* Before an object is loaded, and after its pin paths are set: shrinks its pinned maps as the record says. */
int sizes_prepare(struct bpf_object *object, const char *pin_dir);
/* Of the group's first map. */
uint32_t sizes_entries(const struct fl_sizes *sizes, enum fl_size group);
#endif
