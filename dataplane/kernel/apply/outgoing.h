/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_OUTGOING_H
#define FL_DATAPLANE_KERNEL_APPLY_OUTGOING_H
/*
 * Keeps outgoing connections alive whose source port is published later. New connections avoid published ports (reserve.h,
 * and the masquerade of tasks). Those that are open are found in conntrack and among the node's sockets before the port is
 * published, and stay in the map fl_outgoing (bpf/outgoing.h) until a later scan misses them.
 */
#include <stdint.h>

#include "dataplane/dataplane.h"
#include "dataplane/machine/aside.h"
#include "dataplane/machine/reserve.h"

struct outgoing {
	bool any;        /* the map has entries: LB_CONFIG_OUTGOING */
	bool full;       /* a scan has found no room in it; atomic */
	uint64_t due_ms; /* of the next scan; 0: none */
	struct aside aside;
	/* A running scan owns the rest. */
	int map;
	uint32_t scan;                 /* counts them; the value of the entries that it has found */
	uint64_t fresh[RESERVE_WORDS]; /* ports whose connections it adds */
	struct in_addr *addresses;
	uint32_t address_count;
};

/* Before an apply. published: the ports that are so far. It blocks for a scan if the mesh has others. */
void outgoing_begin(struct outgoing *outgoing, int map, const struct dp_mesh *mesh, const uint64_t published[RESERVE_WORDS]);
static inline bool outgoing_is_full(const struct outgoing *outgoing)
{
	return __atomic_load_n(&outgoing->full, __ATOMIC_RELAXED);
}
/* Once a second. True: `any` has changed, apply again. */
bool outgoing_work(struct outgoing *outgoing);
void outgoing_close(struct outgoing *outgoing); /* before the map */
#endif
