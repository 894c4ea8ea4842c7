/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CONNECTION_LOG_STATUS_H
#define FL_DATAPLANE_CONNECTION_LOG_STATUS_H
/* The driver's side of dataplane/connection_log.h. */
#include "dataplane/connection_log.h"

void log_status_write(const char *pin_dir, const struct dp_log_status *status);
void log_status_unpin(const char *pin_dir);
#endif
