/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_PROCESS_H
#define FL_DATAPLANE_DPDK_PROCESS_H
/* fairlead-dpdk as the daemon starts it: its command line and its log. It is not the daemon's child. */
#include <limits.h>
#include <sys/types.h>

#include "dataplane/dataplane.h"

enum { DPDK_PROCESS_ARGUMENTS_MAX = 64 };

struct dpdk_process {
	char program[PATH_MAX], log[PATH_MAX];
	char *arguments[DPDK_PROCESS_ARGUMENTS_MAX];
	int starting;    /* a pipe that closes when it ends; -1 unless a start is being followed */
	off_t log_start; /* of the last start */
};

/* The command line points to the three strings, and to o's arguments. Returns 0 or -E2BIG. */
int dpdk_process_prepare(struct dpdk_process *p, const struct dp_options *o, char *uplink, char *pin_dir, char *run_dir);
/* Returns at once, with 0 or a negative errno. The start is followed until dpdk_process_forget. */
int dpdk_process_start(struct dpdk_process *p, struct error *error);
bool dpdk_process_has_ended(const struct dpdk_process *p, int wait_ms);
void dpdk_process_forget(struct dpdk_process *p);
/* The last line that it has logged since its start: the reason, if it has ended. */
void dpdk_process_last_line(const struct dpdk_process *p, char *line, size_t size);

/* Has the program of a running forwarder been replaced? It would ignore what newer tables say. */
bool dpdk_process_is_outdated(int pid);
/* Has a running forwarder another command line? Both functions say false if /proc does not tell. */
bool dpdk_process_differs(const struct dpdk_process *p, int pid);
#endif
