/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_DAEMON_H
#define FL_DATAPLANE_LIBRARY_DAEMON_H
/* What static mode needs beyond fairlead.h. The shared library does not export it. */
#include "dataplane/dataplane.h"
#include "dataplane/library/fairlead.h"
#include "dataplane/library/host.h"

/* The strings and the arguments outlive the handle. */
struct library_daemon {
	const struct dataplane_ops *ops;
	char *const *dpdk_arguments;
	const char *file; /* errors then give positions as in this file: "FILE: services[2].ports[0]: " */
	int (*open_in_process)(struct fairlead *lb, const struct fairlead_options *options,
			       struct error *error); /* not for a daemon */
	const char *state_dir;                       /* may be NULL */
	bool no_probes;                              /* as in supervisor_options */
};

/* As fairlead_open, but the driver tests itself and logs to stderr, and the caller holds the lock (run_file_lock). */
int library_open_for_daemon(const struct fairlead_options *options, const struct library_daemon *daemon, struct fairlead **lb);
/* Stages what only static mode has: a lone node's name, new limits, and the node's access rules. The rules' array must live until
 * another one is committed. */
int library_file_set(struct fairlead *lb, const struct mesh *file, const struct access_rules *rules);
/* NULL before the first commit. */
const struct mesh *library_committed(const struct fairlead *lb);
/* The machine's addresses, as the last check or fairlead_work found them. */
const struct host *library_host(const struct fairlead *lb);
/* As fairlead_status.description, without a system call. NULL: the handle has no data plane. */
const char *library_description(const struct fairlead *lb);
/* Writes the agent's new verdicts and overrides now. After a failure fairlead_work tries again. */
int library_refresh(struct fairlead *lb, struct error *error);
#endif
