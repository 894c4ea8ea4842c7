/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_SHIM_FILES_H
#define FL_AGENT_CONTAINER_SHIM_FILES_H
/*
 * What a container's monitor (fairlead-shim) and the agent tell each other: files in the
 * container's folder, so that either may be dead while the other writes.
 *
 *   lock           flock()ed by the agent before it starts the monitor, which inherits it: locked
 *                  as long as the monitor lives, or until it tells that the start has failed
 *   init.pid       crun's
 *   running.json   when the container runs: {"pid","start_ticks","boot_id","monitor_pid",
 *                  "monitor_start_ticks","started_ns"}
 *   exit.json      when it has ended: {"exit_code","finished_ns","log_lost_bytes"}; then the
 *                  monitor ends
 *   crun.log       crun's own words, if it failed
 *   tty.sock       while crun hands over the terminal, if there is one
 *   attach.sock    for docker attach (attach.h)
 *
 * exit_code is as shells have it: 128 + N for a death by signal N.
 *
 * And one pipe, SHIM_STATUS_FD, during the start: "running\n", or "failed\n" and crun's words; then
 * it is closed.
 */
#include "agent/container/process.h"

enum {
	SHIM_STATUS_FD = 3,
	SHIM_LOCK_FD = 4,
	SHIM_CRUN_FD = 5,   /* crun itself, if the agent has a copy (sealed.h) */
	SHIM_ATTACH_FD = 6, /* a connection of who waits for its first word (attach.h) */
	SHIM_FILE_MAX = 4096,
};

#define SHIM_CRUN    "/proc/self/fd/5"
#define SHIM_LOCK    "lock"
#define SHIM_RUNNING "running.json"
#define SHIM_EXIT    "exit.json"
#define SHIM_INIT    "init.pid"
#define SHIM_WORDS   "crun.log"
#define SHIM_TTY     "tty.sock"
#define SHIM_ATTACH  "attach.sock"

struct shim_running {
	struct process_id init, monitor;
	int64_t started_ns;
};

struct shim_exit {
	int exit_code;
	int64_t finished_ns;
	uint64_t log_lost_bytes;
};

/* Of a container's folder. -ENOENT: not yet; -EINVAL: it is damaged. */
int shim_read_running(const char *folder, struct shim_running *out);
int shim_read_exit(const char *folder, struct shim_exit *out);
#endif
