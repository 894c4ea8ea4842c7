/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SWEEP_H
#define FL_DATAPLANE_KERNEL_APPLY_SWEEP_H
/* Runs the sweep (lbtables/mesh/lb_sweep.h) over a part of the flows each second. */
#include "dataplane/kernel/load/entries.h"
#include "lbtables/write/tables.h"

enum {
	SWEEP_ROUND_S = 60,  /* for all buckets */
	SWEEP_SPILLED = 512, /* flows a second */
};

struct sweep {
	uint32_t bucket;             /* the next one */
	struct lb_spill_key spilled; /* likewise; flow 0: the first */
	uint64_t swept_at_ms;
};

/* program: that family's fl_sweep. Does nothing if the last call was less than a second ago. */
void sweep_follow(struct sweep *sweep, const struct xdp_maps *maps, enum lb_family family, int program, uint64_t now_ms);
/* For tables_on_detour. */
void sweep_detour_spilled(const struct xdp_maps *maps, const struct tables_detours *detours);
#endif
