/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SIZES_H
#define FL_BPF_SIZES_H
/* The pinned record of the tables' sizes (dataplane/kernel/load/sizes.h). All zeros: every table has its full size. */
#include <stdint.h>

/* Maps that grow together. The numbers are pinned, so new ones go to the end. */
enum fl_size {
	FL_SIZE_RINGS,
	FL_SIZE_SLOTS,
	FL_SIZE_BACKENDS,
	FL_SIZE_TASKS,
	FL_SIZE_VIAS,
	FL_SIZE_INDEX,
	FL_SIZE_ACCESS,
	FL_SIZE_OUTGOING,
	FL_SIZE_NETWORKS, /* overlay networks, encryption, and the aliases of 6699dbd: empty until they have their full size */
	FL_SIZE_POOLS,
	FL_SIZE_SERVERS,
	FL_SIZE_CELLS,
	FL_SIZE_FLOWS,
	FL_SIZE_CONNS,
	FL_SIZE_BINDINGS,
	FL_SIZE_REDIRECTS,
	FL_SIZE_SOCKETS,
	FL_SIZE_COUNT,
};

enum { FL_CONNECTIONS = 1 << 16 }; /* the socket hooks remember so many, at full size */

enum { FL_HELD_MARK = 0x666d0000 }; /* of a frame on the cutter that would have opened a flow during the pause */

struct fl_sizes {
	uint64_t paused_until_ns; /* CLOCK_MONOTONIC: tc opens no flow before then */
	uint64_t generation;      /* counts the growths */
	uint8_t halvings[47];     /* by enum fl_size: the maps have their full size >> this */
	uint8_t has_handed_over;  /* the next generation has all flows of this one */
};
_Static_assert(sizeof(struct fl_sizes) == 64, "pinned");
#endif
