/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTCOMES_H
#define FL_DATAPLANE_OUTCOMES_H
/* What became of the TCP connections that backends were sent (lbtables/frontend/lb_outcome.h). Also for dp_view_glance. */
#include "lbtables/frontend/lb_outcome_types.h"
#include "lbtables/overlay/lb_overlay_types.h"

struct dp_view;

/* Sums over CPUs, fairlead-dpdk's lcores and both families. They begin at 0 when an id gets a new backend.
 * -ENOENT: the daemon of an older release runs, or the id lies past the counters. */
int dp_view_task_outcomes(const struct dp_view *view, uint32_t id, struct lb_outcomes *out);
/* From LB_FORWARD_DR on, only attempts and completed are counted. */
int dp_view_server_outcomes(const struct dp_view *view, uint32_t id, struct lb_outcomes *out);

/* The connections and UDP flows of this node's tasks to a virtual IP that went to one task. index_be is its address. */
typedef void dp_vip_visitor(void *context, const struct lb_member_key *member, uint64_t connections);
void dp_view_vip_counts(const struct dp_view *view, dp_vip_visitor *each, void *context);
#endif
