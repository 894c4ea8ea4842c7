/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_LINK_H
#define FL_PERF_CONNECTIONS_LINK_H
/*
 * Any balancer behind one or two interfaces. Its time is this thread's in sending, which over veths includes the
 * balancer's. Frames come from the MAC 02:00:00:00:00:02, and the balancer must route clients and servers to that.
 */
#include "perf/connections/balancer.h"

/* 0 or a negative errno. */
int link_open(const struct plan *plan, const struct side_plan *side, struct balancer **out, struct error *error);
#endif
