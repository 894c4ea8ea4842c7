/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_LOG_H
#define FL_CONTROL_BASE_LOG_H
/*
 * The log of a daemon, on standard error. Any thread may write.
 *
 *   2026-05-04T09:30:00Z warn  node host2 (10.0.0.2) does not answer      for a person
 *   <4>node host2 (10.0.0.2) does not answer                              for journald, which adds the time (sd-daemon(3))
 *
 * The parts of a daemon and of the libraries do not call this module. Each hands its lines to a callback, and follows two rules:
 *
 *   - A line about a failure begins with "warning: ". All others are information.
 *   - A node's id or address follows the word "node" or "peer". The log puts the node's name in (log_nodes.h).
 *
 * A warning that repeats is counted and not written, for a minute or until a line of another level is due. So the last line
 * about a thing always tells its present state.
 */
#include <stdbool.h>
#include <stdint.h>

#include "control/base/log_nodes.h"

enum log_severity { SEVERITY_DEBUG, SEVERITY_INFO, SEVERITY_WARNING, SEVERITY_ERROR };
enum { LOG_TEXT_SIZE = 2048, LOG_REPEAT_MS = 60000 };

/* After notify_open, and before there are threads. */
void log_open(enum log_severity least);
bool log_is_open(void);
/* Takes the names over, in place of the earlier ones. */
void log_use_nodes(struct log_nodes *names);

/* Each line of the text becomes a line of the log. */
void log_write(enum log_severity severity, const char *text);
/* The same at a time of clock_steady_ms. */
void log_write_at(enum log_severity severity, const char *text, int64_t now_ms);
/* The callback for the parts. */
void log_take_line(void *unused, const char *line);
/* Takes no lock, because a thread that hangs may hold it. */
void log_write_unlocked(enum log_severity severity, const char *line);
#endif
