/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_DAEMON_H
#define FL_AGENT_STATIC_DAEMON_H
/* The main loop of `fairleadd --static`. */
#include "agent/metrics/binder.h"
#include "dataplane/dataplane.h"

enum { DPDK_ARGUMENTS_MAX = 32 };

struct static_options {
	const char *file, *node, *uplink, *pin_dir, *run_dir, *cgroup, *access_rules, *connection_log;
	const char *state_dir;       /* static mode's own folder in --state-dir; NULL: nothing outlives a boot */
	const char *metrics_address; /* NULL: there are none */
	const struct dataplane_ops *ops;
	enum dp_uplink_mode uplink_mode;
	char *dpdk_arguments[DPDK_ARGUMENTS_MAX + 1];
	bool check, await_network, no_probes;
};

/* Returns the exit status. It opens the metrics by the binder, whose retries its loop runs. */
int static_daemon_run(const struct static_options *options, struct binder *binder);
#endif
