/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_AUTOSCALE_LOADS_H
#define FL_AGENT_AUTOSCALE_LOADS_H
/*
 * This node's answer to the autoscaler: {SERVICE: {"connections": N, "rate": N, "cpu": N, TASK_ID: {...}, ...}}.
 * It names each task that it covers, with that task's own "connections" and "cpu". Earlier releases have `true` there.
 */
#include "agent/worker/worker.h"
#include "control/proto/cluster.pb-c.h"

struct load_meter {
	uv_loop_t *loop;
	struct worker *worker;
	const char *pin_dir, *run_dir;
	void (*answer)(void *context, const Fl__Survey *answer);
	void *context;
	/* The rest begins as zeros. */
	uv_work_t work;
	Fl__Survey *question; /* NULL: no thread measures */
	json_t *containers, *loads, *counters, *last_counters;
	uint64_t measured_ns;
	double elapsed_s;
	bool is_stopped;
};

void load_meter_ask(struct load_meter *meter, const Fl__Survey *question);
/* The struct must last until the loop has ended. */
void load_meter_stop(struct load_meter *meter);
#endif
