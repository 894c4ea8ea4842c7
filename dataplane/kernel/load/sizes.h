/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_SIZES_H
#define FL_DATAPLANE_KERNEL_LOAD_SIZES_H
/*
 * How large each map is. The pinned struct fl_sizes says for each group of maps how often its full size is halved. A
 * group with 0 never changes: it has the default size, or the one that the user or an earlier release gave it.
 * With dp_options.keeps_tables only a group's counters are halved, and the writer uses as much of its tables.
 */
#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/map_rows.h"

struct bpf_object;

/* The record of new tables, unless the options name a size. */
struct fl_sizes sizes_first(const char *pin_dir, const struct dp_options *options);
/* Pins the record unless it is there, and reads it. 0 or a negative errno. */
int sizes_begin(const char *pin_dir, const struct dp_options *options, struct fl_sizes *sizes);
/* 0 or a negative errno; *sizes is all zeros then. */
int sizes_read(const char *pin_dir, struct fl_sizes *sizes);
int sizes_write(const char *pin_dir, const struct fl_sizes *sizes);
/* Before an object is loaded: sizes and pins its maps of these features, unless it shares them. A pinned map keeps its size.
 * pin_dir NULL: they are not pinned. */
int sizes_prepare(struct bpf_object *object, const char *pin_dir, const struct dp_options *options, uint32_t features);
/* The counts of the writer's tables once they have grown as far as they can, whether or not they exist. */
struct lb_tables sizes_capacity(const struct dp_options *options, bool grows);
/* The same for tables that are made anew. It does not look at the machine. */
struct lb_tables sizes_capacity_of_new(const struct dp_options *options);
/* A pinned table keeps its size. -ESTALE and a warning: one that the mesh uses has another than the options give it. */
int sizes_check_limits(const struct dp_options *options, const struct dp_mesh *mesh, struct error *warning);
/* Does a growth between these merge flows, in a pause? */
bool sizes_differ_in_flows(const struct fl_sizes *old, const struct fl_sizes *next);
/* Of the group's first map. */
uint32_t sizes_entries(const struct fl_sizes *sizes, enum fl_size group);
#endif
