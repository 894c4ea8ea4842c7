/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_CARRY_H
#define FL_DATAPLANE_KERNEL_LOAD_CARRY_H
/* Makes larger maps, and carries the contents of the smaller ones over. All return 0 or a negative errno. */
#include "dataplane/kernel/load/sizes.h"

/*
 * Fills the empty folder <to>/maps: with larger maps for the groups whose size differs, and with the same maps as
 * <from>/maps for all others. The writer's tables are copied. Those that programs write stay empty.
 */
int carry_stage(const char *to, const char *from, const struct fl_sizes *now, const struct fl_sizes *next);
/* Adds what the new hash maps and caches of a group lack. Programs may use both generations. It may be repeated. */
int carry_group(const char *to, const char *from, enum fl_size group, uint64_t table_key);
/* By a sample: how many of a hundred ways of a group's cache are in use. 0 if it has none. */
uint32_t carry_cache_percent(const char *pin_dir, enum fl_size group);
#endif
