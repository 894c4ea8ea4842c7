/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_DRIVER_H
#define FL_DATAPLANE_LIBRARY_DRIVER_H
/* What the library needs of a data plane besides struct dataplane_ops: its counters, and its tables for a trace. */
#include "dataplane/dataplane.h"
#include "dataplane/outcomes.h"

/* A view is closed before the next apply or work, and is used on the writer's thread. Counters are sums over all CPUs or
 * threads. */
struct library_view_ops {
	int (*open)(struct dataplane *dp, const struct dp_options *options, bool with_flows, void **view, struct error *error);
	void (*close)(void *view);
	const struct lb_tables *(*tables)(void *view);
	int (*reasons)(void *view, struct lb_reason_counters *out); /* *out starts as zeros */
	int (*backends)(void *view, uint32_t first, uint32_t count, struct lb_backend_counters *out);
	int (*task)(void *view, uint32_t id, struct lb_task_counters *out);
	int (*server)(void *view, uint32_t id, struct lb_task_counters *out);
	/* Of a server or of a task. May be NULL. */
	int (*outcomes)(void *view, bool is_server, uint32_t id, struct lb_outcomes *out);
	/* The coarse time as the packet path has it (lb_env_ticks). */
	uint32_t (*ticks)(void *view);
	/* May return NULL. */
	const struct lb_floods *(*floods)(void *view);
};

/* Of the kernel's pinned tables. */
extern const struct library_view_ops library_view_pinned;
#endif
