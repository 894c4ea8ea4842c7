/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LOG_H
#define FL_DATAPLANE_LOG_H
/*
 * A driver's log lines. They go to the daemon's log or to stderr, unless libfairlead has redirected those of the calling thread.
 * A line about a failure begins with "warning: ", and a node's address follows the word "node" or "peer".
 */
#include <stdbool.h>

struct dp_log {
	void (*write)(void *context, const char *line); /* NULL: lines are discarded */
	void *context;
};

/* One line, without its newline. */
__attribute__((format(printf, 1, 2))) void dp_log(const char *format, ...);
/* For all threads, in place of stderr. Call it before there are any. */
void dp_log_set_default(void (*write)(void *unused, const char *line));
/* NULL: back to the default. */
void dp_log_redirect(const struct dp_log *log);
bool dp_log_is_redirected(void);
#endif
