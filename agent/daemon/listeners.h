/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_LISTENERS_H
#define FL_AGENT_DAEMON_LISTENERS_H
/*
 * Opens the TCP listeners that a cluster's daemon can serve its clients without, and retries those that must wait.
 * On the loop's thread.
 */
#include <uv.h>

#include "agent/metrics/binder.h"

struct listeners {
	struct binder binder;
	uv_timer_t retry;
};

/* may_wait: the node has a configuration, which it serves even if nobody can reach it otherwise. */
void listeners_init(struct listeners *listeners, uv_loop_t *loop, bool may_wait);
/* 0 if it is open, or waits. */
int listeners_open(struct listeners *listeners, struct binder_listener listener, struct error *error);
/* Opens no more. Those that are open stay their owners'. */
void listeners_close(struct listeners *listeners);
#endif
