/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_FLOW_EVENTS_H
#define FL_DATAPLANE_KERNEL_APPLY_FLOW_EVENTS_H
/* Gives the node a ring of flow events while the copies, a log or the library's caller read it, and runs the log. */
#include "dataplane/connection_log/connection_log.h"

struct flow_events {
	struct lb_events *ring; /* NULL: the programs report nothing */
	struct connection_log *log;
	bool has_caller;
};

/* fairlead-dpdk maps the ring once, so beside it the node always has one. */
int flow_events_open(struct dataplane *dp, struct error *error);
/* Before and after an apply writes the pools. */
int flow_events_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
void flow_events_end(struct dataplane *dp, const struct dp_mesh *mesh);
/* As dataplane_ops.set_events. */
int flow_events_set_for_caller(struct dataplane *dp, bool is_wanted, struct lb_events **ring);
/* After the copies have ended. The programs go on reporting, for the next daemon's log. */
void flow_events_close(struct flow_events *events);
void flow_events_unpin(const char *pin_dir);
#endif
