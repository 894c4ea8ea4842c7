/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_WATCH_H
#define FL_AGENT_SUPERVISOR_WAYS_WATCH_H
/* A thread that keeps trying the ways to a node's servers. It reads the pinned tables and the itinerary, and changes nothing. */
#include <jansson.h>

struct way_watch;

/* The directories must outlive it. NULL: no memory or no thread. */
struct way_watch *way_watch_start(const char *pin_dir, const char *run_dir);
void way_watch_stop(struct way_watch *watch); /* takes NULL */

/* It is readable when the faults have changed. */
int way_watch_fd(const struct way_watch *watch);
/* A new array of faults.h's rows. NULL: they have not changed since the last call. */
json_t *way_watch_take(struct way_watch *watch);
#endif
