/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_HOOK_COUNTERS_H
#define FL_BPF_HOOK_COUNTERS_H
/* What tc does while XDP is attached, per CPU. The map fl_hooks is pinned. */
#include <stdint.h>

struct hook_counters {
	uint64_t taken_over; /* frames that XDP handed over for a task, as many as before GRO */
	uint64_t decided;    /* the mesh's packets on the uplink that XDP left undecided */
	uint64_t delivered;  /* tc's own share of entry_local and tunnel_deliver, on any interface */
};
#endif
