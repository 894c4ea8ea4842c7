/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SLOW_START_H
#define FL_DATAPLANE_SLOW_START_H
/* Slow start of servers and namespaces. A cluster's tasks get theirs from the leader (control/mesh/slow_start.c). */
#include "dataplane/plan.h"
#include "lbtables/rules/ramp.h"

struct outliers;

/*
 * Lowers the weights of cold backends and throttled servers, in lists that the plan owns. outliers may be NULL. Apply again at
 * ramps->due_ms, by dp_now_ms.
 */
void slow_start_apply(struct ramps *ramps, const struct outliers *outliers, struct dp_plan *plan);
bool slow_start_is_due(const struct ramps *ramps);
#endif
