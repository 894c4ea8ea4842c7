/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_ORPHANS_H
#define FL_DATAPLANE_MACHINE_ORPHANS_H
/*
 * Sockets of the node whose task is gone with its interface, and who were not told: a TCP socket
 * would wait for a quarter of an hour, and a UDP socket that an earlier release has redirected for ever.
 * The kernel ends them, so that their programs get an error (ECONNABORTED) and connect
 * again, to a task that is there.
 */
#include <stdint.h>

#include "dataplane/machine/aside.h"
#include "lbtables/lb_types.h"

struct orphans_task {
	uint32_t addr_be, ifindex;
};
/* Tasks that are there. Begins as zeros. */
struct orphans {
	struct orphans_task *task;
	uint32_t count;
	struct aside aside;
	struct orphans_task *gone; /* the job's, as long as it runs */
	uint32_t gone_count;
	bool late; /* some wait until the job before has ended: work again soon */
};

/* Without memory it is not looked after. */
void orphans_watch(struct orphans *orphans, const struct lb_task *task);
/* After a change of interfaces: ends the sockets of those that went, aside. */
void orphans_work(struct orphans *orphans);
void orphans_free(struct orphans *orphans);
#endif
