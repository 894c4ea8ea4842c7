/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_PROCESS_H
#define FL_AGENT_CONTAINER_PROCESS_H
/*
 * Processes that are found again after a restart. A PID alone may by then be somebody else's;
 * together with when it started (in ticks since boot, proc(5) stat field 22) and which boot that
 * was, it is not.
 */
#include <stdint.h>

struct process_id {
	int pid;
	uint64_t start_ticks;
	char boot_id[37];
};

/* Of a process that exists (a zombie does). -ESRCH: it does not; another errno: not known. */
int process_identify(int pid, struct process_id *out);

/* A pidfd of that very process. -ESRCH: it is gone; another errno: not known. */
int process_open(const struct process_id *id);

/* Through the pidfd, so that it reaches nobody else. -ESRCH: it is gone. */
int process_signal(int pidfd, int number);

/* Whose first two arguments are these: its PID, or 0. Looks at all processes of the machine. */
int process_find(const char *first, const char *second);

/*
 * SIGKILL for a process of ours and for all that descends from it, also what has left its session.
 * It must be a subreaper, so that none gets away from it when its own parent dies. pid 0: nobody.
 */
void process_end_all(int pid);
#endif
