/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_CLEANUP_H
#define FL_AGENT_DAEMON_CLEANUP_H
/*
 * `fairleadd --cleanup` removes everything that outlives the daemon by design: containers'
 * processes, mounts and namespaces, the data plane, firewall rules and the runtime directory. The
 * node is then as after a reboot, so a later daemon starts from the state directory as usual.
 */
#include "agent/daemon/settings.h"

/* Blocks. Goes on after a failed step, and returns the first error. -EBUSY: a daemon runs, and
 * nothing has changed. */
int cleanup_node(const struct settings *settings, struct error *error);
#endif
