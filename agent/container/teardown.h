/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_TEARDOWN_H
#define FL_AGENT_CONTAINER_TEARDOWN_H
#include "lbtables/error.h"

/*
 * Stops all containers in the folder `tasks`, each by its stop signal and grace period, and removes
 * their cgroups and root mounts. Their files stay. No runtime may have the folder open. Blocks.
 * Goes on after a failure, and returns the first error; a missing folder is none.
 */
int teardown_containers(const char *tasks, struct error *error);
#endif
