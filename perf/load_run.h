/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_RUN_H
#define FL_PERF_LOAD_RUN_H
/*
 * One round against one target: threads, and the schedule of their requests.
 *
 * Keep-alive connections are opened before the clock starts. With a rate, request k is due at
 * k / rate, and its latency counts from then even if it must wait for a free connection, which
 * avoids coordinated omission. Without one, each connection asks as soon as it is answered.
 *
 * The rate is the successes within a window, divided by the time of asking. The window is as long
 * as that time, and is shifted by the lowest latency. So neither a timeout after the end lowers the
 * rate, nor does a queue that drains after the end raise it.
 */
#include "perf/load_plan.h"
#include "perf/load_result.h"

/* Adds to *result. 0, or a negative errno of the client's own machine. */
int load_run(const struct load_plan *plan, const struct load_target *target, enum load_mode mode,
	     struct load_result *result, double *per_second);

/* Ends the time of asking of this and all later rounds. Safe in a signal handler. */
void load_run_stop(void);
bool load_run_is_stopped(void);
#endif
