/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_CGROUP_STATS_H
#define FL_AGENT_ENGINE_CONTAINER_CGROUP_STATS_H
/*
 * What a control group has used, as GET /containers/{id}/stats shows it, of either version of
 * cgroups. path: as in cgroupsPath. New references; numbers that nobody counts are 0. Reads small
 * files of the kernel's.
 */
#include <jansson.h>

#include "agent/oci/cgroup.h"

json_t *cgroup_stats_cpu(enum cgroup_kind kind, const char *path);    /* cpu_stats */
json_t *cgroup_stats_memory(enum cgroup_kind kind, const char *path); /* memory_stats */
json_t *cgroup_stats_pids(enum cgroup_kind kind, const char *path);   /* pids_stats */
json_t *cgroup_stats_blocks(enum cgroup_kind kind, const char *path); /* blkio_stats */
/* PIDs of its processes, on the host. */
json_t *cgroup_stats_processes(enum cgroup_kind kind, const char *path);
#endif
