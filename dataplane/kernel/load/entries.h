/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_ENTRIES_H
#define FL_DATAPLANE_KERNEL_LOAD_ENTRIES_H
/* Reads and writes the entries of maps that are not mapped. Functions return 0 or a negative errno. */
#include "dataplane/kernel/load/maps.h"

/* Value of a per-CPU map, summed as an array of 64-bit counters. */
int xdp_maps_sum(const struct xdp_maps *maps, enum xdp_map map, unsigned int index, void *out, size_t size);
/* The same of several indexes in a row; out: count times size. */
int xdp_maps_sum_range(const struct xdp_maps *maps, enum xdp_map map, unsigned int first, unsigned int count, void *out,
		       size_t size);
/* Makes that sum value. */
int xdp_maps_store(const struct xdp_maps *maps, enum xdp_map map, unsigned int index, const void *value, size_t size);
/* fl_counters, with all that earlier releases have counted in maps of their own. -ENODATA: none of them has the hooks'
 * counters; the others are valid then. */
int xdp_maps_counters(const struct xdp_maps *maps, const char *pin_dir, struct fl_counters *out);

/* Tells the programs whether release 6699dbd has left aliases: only then they look for one. */
void xdp_maps_note_aliases(const struct xdp_maps *maps);
void xdp_maps_each_spilled(const struct xdp_maps *maps, void (*each)(void *context, const struct lb_spill_key *key, uint64_t value),
			   void *context);
/* Does nothing on a node without IPv6. */
void xdp_maps_each_spilled6(const struct xdp_maps *maps,
			    void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow),
			    void *context);
#endif
