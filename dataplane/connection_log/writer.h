/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CONNECTION_LOG_WRITER_H
#define FL_DATAPLANE_CONNECTION_LOG_WRITER_H
/* A thread that writes the log's lines, so that no other ever waits for a disk or a reader. Any thread may call these. */
#include <stddef.h>

#include "dataplane/connection_log.h"

enum { WRITER_QUEUE_BYTES = 16 << 20 }; /* over a second at 50,000 lines a second, and as much again is being written */

struct writer;

/* 0 or a negative errno. It is no error if the destination cannot be opened yet. */
int writer_open(const char *destination, struct writer **writer);
/* Queues whole lines, or counts them as lost. */
void writer_add(struct writer *writer, const char *lines, size_t size);
/* Sets lines and lost_lines, since writer_open, and the error. */
void writer_status(struct writer *writer, struct dp_log_status *status);
/* Waits a second at most for the queue, and leaves a thread that hangs in its disk to itself. Then it is as writer_status. */
void writer_close(struct writer *writer, struct dp_log_status *status);
#endif
