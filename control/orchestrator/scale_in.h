/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ORCHESTRATOR_SCALE_IN_H
#define FL_CONTROL_ORCHESTRATOR_SCALE_IN_H
/* Which tasks the autoscaler keeps: the busiest, and among similar ones those that spread the service over its nodes. Pure. */
#include "control/proto/objects.pb-c.h"

struct scale_in_task {
	const Fl__Task *task;
	double connections, cores;
	/* scale_in_order sets the rest. */
	enum { SCALE_IN_BUSIER, SCALE_IN_SIMILAR, SCALE_IN_IDLER } rank;
	size_t nth; /* on its node, the busiest first */
};

/* Sorts the tasks so that the first `kept` are those that stay. */
void scale_in_order(struct scale_in_task *tasks, size_t count, size_t kept);
#endif
