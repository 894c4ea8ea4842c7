/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CONNECTION_LOG_CONNECTION_LOG_H
#define FL_DATAPLANE_CONNECTION_LOG_CONNECTION_LOG_H
/* The driver's thread that turns flow events into lines. It maps the tables itself, so an apply or a growth does not stop it. */
#include "dataplane/dataplane.h"

struct connection_log; /* all functions but the first take NULL: no service has a log */

/* destination: a path or DP_LOG_JOURNAL. It goes on at the event where the last daemon has stopped. */
int connection_log_open(struct connection_log **log, const char *pin_dir, const char *destination, struct lb_events *ring);
/* Before an apply writes the pools, so that their first lines have names. 0 or -ENOMEM. */
int connection_log_follow(struct connection_log *log, const struct dp_mesh *mesh);
/* After an apply, or after the programs have changed to other tables. */
void connection_log_follow_tables(struct connection_log *log);
/* Once a second: publishes the status, and tells of failures. */
void connection_log_work(struct connection_log *log);
/* It writes what is due first, for a second at most. */
void connection_log_close(struct connection_log *log);
#endif
