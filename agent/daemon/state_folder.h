/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_STATE_FOLDER_H
#define FL_AGENT_DAEMON_STATE_FOLDER_H
/*
 * The daemon's state folder: one process at a time has it, and no other account of the node passes.
 * Container roots lie below it, with setuid programs in them that anybody who gets there could run
 * (CVE-2021-41091). A container's own processes see their files by mounts and need no way through.
 */
#include <stdbool.h>

#include "lbtables/error.h"

/*
 * Makes the folder where there is none, locks it until the process ends, and closes it to others.
 * One that holds somebody else's files as well (--state-dir /data) keeps its mode and *shared is
 * set: each thing that is kept in it is closed on its own, by whoever keeps it.
 */
int state_folder_open(const char *folder, bool *shared, struct error *error);

/* Only takes the lock, which ends with the process. -EBUSY: another has it; -ENOENT: no such folder. */
int state_folder_lock(const char *folder, struct error *error);
#endif
