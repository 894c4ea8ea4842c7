/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_CUTTER_H
#define FL_DATAPLANE_MACHINE_CUTTER_H
/*
 * A pair of links on which datagrams are fragmented that do not fit into the tunnel (bpf/cutter.h):
 * flcut0 has no checksum offload, so what comes out of flcut1 is complete, and a GSO packet comes out in its segments.
 */
#include <stdbool.h>
#include <stdint.h>

struct cutter {
	uint32_t out, in; /* flcut0, flcut1 */
};

/* As it is, or made anew. -errno: there is none, and *cutter is all 0; or it cannot be looked up,
 * and *cutter stays. */
int cutter_follow(struct cutter *cutter);
/* Only looks; a missing link is 0. */
int cutter_find(struct cutter *cutter);
void cutter_remove(void);
#endif
