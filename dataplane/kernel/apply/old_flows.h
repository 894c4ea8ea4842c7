/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_OLD_FLOWS_H
#define FL_DATAPLANE_KERNEL_APPLY_OLD_FLOWS_H
/*
 * Counts the fullnat flows that an earlier configuration has opened from a source that a successor may lack: an address that stays
 * with this machine, or one of old_sources.h, which a peer forgets when it boots. No new flow gets such a source, so the table is
 * scanned only after the sources have changed, and until a pass finds none.
 */
#include "dataplane/kernel/apply/old_sources.h"

/* All zeros at first. */
struct old_flows {
	uint32_t count;           /* of the last pass, or of the present one if that has found more */
	struct ip_address *fixed; /* as in struct dp_mesh, ascending */
	uint32_t fixed_count;
	uint64_t digest; /* of the sources; 0: not known */
	bool is_scanning;
	uint64_t due_ms;
	uint32_t groups, next_group, found; /* of the present pass */
};

/* After an apply of a mesh whose sources all move. Without memory it counts nothing until the next one. */
void old_flows_apply(struct old_flows *flows, const struct old_sources *old, const struct dp_mesh *mesh);
/* At least once a second. It takes about 10 ms at most, and may leave the tables awake. pools: a bit for each whose flows count. */
void old_flows_work(struct old_flows *flows, const struct old_sources *old, const uint64_t *pools, struct xdp_maps *maps);
/* Frees it, and makes it all zeros. */
void old_flows_reset(struct old_flows *flows);
#endif
