/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_LIBRARY_FAIRLEAD_AGENT_H
#define FL_AGENT_LIBRARY_FAIRLEAD_AGENT_H
/*
 * libfairlead-agent: all of libfairlead, and static mode's health checks, servers by name, mesh files and metrics. Link with it in
 * place of libfairlead.
 *
 * fairlead_work() follows the names, runs the `check` of each service and server, and gives a failing server no new connections.
 * Names and checks need the kernel modes, and a descriptor each while they run. A check with a command forks, so do not ignore
 * SIGCHLD or reap unknown children.
 */
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct fairlead;

/*
 * Stages a mesh file in place of the whole configuration. node overrides its "node", and may be NULL. Its "uplink" must be the
 * handle's. Its "limits" replace those of the handle's options; in process they must be the same.
 */
int fairlead_agent_stage_file(struct fairlead *lb, const char *text, size_t length, const char *node);

enum fairlead_metrics_flags { FAIRLEAD_NO_HISTOGRAMS = 1 << 0 };

/* The page for Prometheus (metrics.md). Returns its length. *text is valid until the next call with the handle. */
int fairlead_agent_metrics(struct fairlead *lb, unsigned int flags, const char **text);

#ifdef __cplusplus
}
#endif
#endif
