/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_RECOUNT_H
#define FL_DATAPLANE_KERNEL_APPLY_RECOUNT_H
/* Takes the census (lbtables/write/census.h) of the pinned tables once a second, while a service needs it. */
#include <stdint.h>

#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/flow_room.h"

struct recount {
	uint32_t services; /* that need it */
	uint64_t next_ms;
};

/* After an apply. For a further service a census is due at once, to count its connections from before. */
void recount_set(struct recount *recount, const struct dp_mesh *mesh);
/* The maps rest before and after. clock: for the data plane's ticks. */
void recount_follow(struct recount *recount, struct xdp_maps *maps, const struct flow_room *clock);
#endif
