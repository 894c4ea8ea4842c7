/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CONNECTION_LOG_H
#define FL_DATAPLANE_CONNECTION_LOG_H
/* What other programs know of a node's connection log (connection_log/). */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"

#define DP_LOG_JOURNAL "journal"

/* The counters outlive the daemon. */
struct dp_log_status {
	uint64_t lines, lost_lines;
	uint64_t lost_events; /* each may have cost a line or its duration */
	int32_t error;        /* why it cannot write now, as a negative errno */
	uint32_t is_on;
	char destination[256];
};

/* All zeros if the node has never had one. pin_dir may be NULL. */
struct dp_log_status dp_log_status_read(const char *pin_dir);
/* Takes DP_LOG_JOURNAL and full paths. The message lacks the option's name. */
int dp_log_check_destination(const char *destination, struct error *error);
/* For status.error: a sentence with the cause and the cure. */
void dp_log_explain(const struct dp_log_status *status, struct error *why);
#endif
