/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_LOG_H
#define FL_AGENT_STATIC_LOG_H
/* Static mode's way to the log (control/base/log.h). A program that has opened none, as with --check, writes as a command does. */
#include "dataplane/library/mesh.h"

/* Information, or a warning if it begins with "warning: ". */
__attribute__((format(printf, 1, 2))) void static_log(const char *format, ...);
__attribute__((format(printf, 1, 2))) void static_log_error(const char *format, ...);
void static_log_name_nodes(const struct mesh *mesh);
#endif
