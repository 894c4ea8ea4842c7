/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_COUNTERS_H
#define FL_BPF_COUNTERS_H
/* The value of the pinned per-CPU map fl_counters. */
#include "lbtables/lb_reason.h"

/* The work of tc while XDP is attached. */
struct hook_counters {
	uint64_t taken_over; /* frames that XDP handed over for a task, as many as before GRO */
	uint64_t decided;    /* the mesh's packets on the uplink that XDP left undecided */
	uint64_t delivered;  /* tc's own share of entry_local and tunnel_deliver, on any interface */
};

struct fl_counters {
	struct lb_reason_counters ipv4, ipv6; /* by the programs for that family */
	union {
		struct hook_counters hooks;
		uint64_t room[32];
	};
};
_Static_assert(sizeof(struct fl_counters) == 4352, "pinned");
#endif
