/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_DAEMON_H
#define FL_DATAPLANE_LIBRARY_DAEMON_H
/* What static mode needs beyond fairlead.h. The shared library does not export it. */
#include "dataplane/dataplane.h"
#include "dataplane/library/fairlead.h"
#include "dataplane/library/host.h"

/* Both strings and the arguments outlive the handle. */
struct library_daemon {
	const struct dataplane_ops *ops;
	char *const *dpdk_arguments;
	const char *file; /* errors then give positions as in this file: "FILE: services[2].ports[0]: " */
	int (*open_in_process)(struct fairlead *lb, const struct fairlead_options *options,
			       struct error *error); /* not for a daemon */
};

/* As fairlead_open, but the driver tests itself and logs to stderr, and the caller holds the lock (run_file_lock). */
int library_open_for_daemon(const struct fairlead_options *options, const struct library_daemon *daemon, struct fairlead **lb);
/* Stages the node's access rules. Their array must live until another one is committed. */
int library_rules_set(struct fairlead *lb, const struct access_rules *rules);
/* Takes the file's limits, for tables that a later commit makes. */
void library_limits_set(struct fairlead *lb, const struct mesh *mesh);
/* NULL before the first commit. */
const struct mesh *library_committed(const struct fairlead *lb);
/* The machine's addresses, as the last check or fairlead_work found them. */
const struct host *library_host(const struct fairlead *lb);
/* Has the server answered a datagram of fullnat with an ICMP error in the last seconds? */
bool library_server_refuses(struct fairlead *lb, struct ip_address address, uint16_t port);
bool library_tables_refuse(const struct lb_director_tables *t, struct ip_address address, uint16_t port);
#endif
