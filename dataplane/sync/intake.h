/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_INTAKE_H
#define FL_DATAPLANE_SYNC_INTAKE_H
/*
 * Takes the data plane's events for the copies. While they keep coming the thread looks every few milliseconds, which spares each
 * packet a wake-up and the shortest connections their copies. Otherwise it sleeps until the next event rings a doorbell.
 */
#include "dataplane/kernel/load/buffers.h"
#include "lbtables/copies/copies.h"

struct sync_intake {
	struct event_reader reader;
	struct buffer doorbell;
	uint64_t taken_ns, busy_ns; /* when it last looked, and last found any */
	bool polls;                 /* some writers cannot ring */
};

/* has_forwarder: fairlead-dpdk writes too. */
void sync_intake_open(struct sync_intake *intake, struct lb_events *ring, const char *pin_dir, bool has_forwarder);
void sync_intake_close(struct sync_intake *intake, const char *pin_dir);
/* Gives what has come to the copies, unless it has just done so. False: nothing has. */
bool sync_intake_work(struct sync_intake *intake, struct copies *copies);
/* Before the thread sleeps: for how long at most; -1: until the doorbell's descriptor is readable. */
int sync_intake_timeout_ms(const struct sync_intake *intake);
#endif
