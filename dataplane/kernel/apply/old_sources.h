/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_OLD_SOURCES_H
#define FL_DATAPLANE_KERNEL_APPLY_OLD_SOURCES_H
/*
 * Announced sources that have left the configuration. The node goes on announcing one while a flow uses it, or the server's replies
 * would end with its neighbour entry. The pinned table of announced addresses remembers them for the next daemon.
 */
#include "dataplane/announce/list.h"
#include "dataplane/kernel/load/maps.h"
#include "lbtables/director/ends.h"

struct old_sources {
	struct dp_floating at[LB_ANNOUNCED_MAX];
	bool has_holder[LB_ANNOUNCED_MAX]; /* as at, during old_sources_keep */
	uint32_t count;
	uint64_t pools[LB_POOLS_MAX / 64];             /* whose flows count: those of a removed service have ended */
	uint64_t looked_ms, removed_ms;                /* the second: when the last one left the configuration */
	struct dp_floating floating[LB_ANNOUNCED_MAX]; /* the mesh's own, and these */
};

/* Before an apply, with the tables awake: adds them to the mesh's floating addresses, which then last until the next call. */
void old_sources_keep(struct old_sources *old, const struct lb_tables *tables, const char *pin_dir, struct dp_mesh *mesh);
/* Once a second. True: one has lost its last flow, so apply again. */
bool old_sources_work(struct old_sources *old, struct xdp_maps *maps);

/*
 * Is the entry at this index a client's, of one of these pools, and may replies still come? Then it returns the server, else NULL.
 */
const struct lb_server *old_sources_read_flow(const struct lb_tables *tables, const uint64_t pools[LB_POOLS_MAX / 64],
					      uint32_t index, struct director_ends *ends);
#endif
