/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_REFUSALS_H
#define FL_AGENT_SUPERVISOR_REFUSALS_H
/* What the data plane knows of refused clients. */
#include "dataplane/dataplane.h"
#include "lbtables/ip_address.h"

enum { REFUSAL_KINDS = 2 };

/* It starts as zeros. */
struct refusals {
	uint64_t due_ms; /* for refusals_log */
	bool has_counts;
	uint64_t flows[REFUSAL_KINDS];
};

/* Logs the flows that the node has refused since the last call, with the cure. view NULL: there is no data plane. */
void refusals_log(struct refusals *refusals, const struct dp_view *view, void (*log)(void *context, const char *line),
		  void *context);
/* Has the server answered a datagram of fullnat with an ICMP error in the last seconds? */
bool refusals_come_from(const struct dp_view *view, struct ip_address server, uint16_t port);
#endif
