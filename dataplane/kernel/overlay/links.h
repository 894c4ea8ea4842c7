/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_OVERLAY_LINKS_H
#define FL_DATAPLANE_KERNEL_OVERLAY_LINKS_H
/*
 * Links of this node's tasks to overlay networks: the map fl_links (interface -> struct lb_link),
 * and the program fl_overlay on each.
 *
 * A task that has ended may still be sending what it said last. Its link therefore works until its
 * interface is gone, or its address is another's.
 */
#include "dataplane/kernel/apply/mirror.h"
#include "lbtables/error.h"
#include "lbtables/overlay/lb_overlay_types.h"

/* Makes the map and now the same as wanted, and besides keeps the links of tasks that are still
 * sending; endpoints: all that there are, sorted. missing counts interfaces that have gone since
 * they were listed. 0 or a negative errno; it may be tried again. */
int links_apply(struct mirror *now, int map, int program, struct mirror *wanted,
		const struct mirror *endpoints, uint32_t *missing, struct error *error);
#endif
