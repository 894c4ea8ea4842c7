/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_AUTOSCALE_AUTOSCALER_H
#define FL_AGENT_AUTOSCALE_AUTOSCALER_H
/* While this node leads, it asks all nodes for their loads, and changes the replicas of services that scale by themselves. */
#include "control/base/id_map.h"
#include "control/engine/cluster/engine.h"
#include "control/proto/cluster.pb-c.h"

struct autoscaler {
	const struct engine *engine;
	void (*ask)(void *context, const Fl__Survey *question);
	void *context;
	/* The rest begins as zeros. */
	uv_timer_t timer;
	uint64_t number;
	json_t *answers; /* by node; NULL: no question is open */
	struct id_map services;
};

void autoscaler_start(struct autoscaler *autoscaler);
/* The struct must last until the loop has ended. */
void autoscaler_stop(struct autoscaler *autoscaler);
void autoscaler_take(struct autoscaler *autoscaler, const Fl__Survey *answer);
#endif
