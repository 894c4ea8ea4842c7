/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_JOURNAL_H
#define FL_AGENT_STATIC_JOURNAL_H
/* Writes RUN_DIR/names (agent/mesh/names.h) for `fairlead` and the metrics. The data plane does not depend on it. */
#include "dataplane/library/host.h"
#include "agent/static/mesh_file.h"

int journal_write(const char *run_dir, const struct mesh *mesh, const struct host *host, struct error *error);
void journal_print_backends(FILE *f, const struct mesh *mesh, const struct host *host, const struct static_service *service);
#endif
