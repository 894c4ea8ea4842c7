/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_REFUSALS_H
#define FL_AGENT_STATIC_REFUSALS_H
/* Logs that the data plane refuses new flows to servers for lack of source ports or of capacity. */
#include "dataplane/library/fairlead.h"

/* Starts as zeros. */
struct refusals {
	int64_t next_ns; /* 0: the counters have not been read yet */
	uint64_t counts[2];
};

/* Looks every 5 s, and is silent for a minute after a message. */
void refusals_work(struct refusals *r, struct fairlead *lb);
#endif
