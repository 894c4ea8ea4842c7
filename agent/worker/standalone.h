/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_STANDALONE_H
#define FL_AGENT_WORKER_STANDALONE_H
/*
 * Containers that a node's user makes there (docker run): tasks without a service, that the node gave itself (Task.own). No
 * manager knows of them, and they stay when the node joins or leaves a cluster.
 *
 *	created (ready) --start--> runs --> over --start, or its restart policy--> runs ...
 *
 * One that is to be on a network of the cluster comes with its place there, among networks_attachments.
 *
 * Their container can run again, with the files and the address that it had. The image has to be here: clients pull it.
 *
 * The loop's thread alone. Callbacks come from the loop, never from inside a call.
 */
#include "agent/worker/worker.h"

/* rc 0, or a negative errno with the reason. */
typedef void standalone_done(void *context, int rc, const struct error *error);

/* Takes the order over, whose `own` is set: its ID is the container's, its name is free. On an error nothing stays. */
int worker_standalone_create(struct worker *worker, Fl__Task *order, standalone_done *done,
			     void *context);
/* The name is another container's, also of one that is being made: its ID. NULL: it is free. */
const char *worker_standalone_named(const struct worker *worker, const char *name);

/* One that does not run. Done when its process runs, and its ports answer. At once: -ENOENT: it is none of these,
 * -EBUSY: it is being started or removed. */
int worker_standalone_start(struct worker *worker, const struct container *container,
			    standalone_done *done, void *context);
/* Its user stops it: no policy starts it again. Whether it was just about to. */
bool worker_standalone_leave(struct worker *worker, const struct container *container);
/* It is there after its next end, though it was to go then (--rm): it is being restarted. */
void worker_standalone_stay(struct worker *worker, const struct container *container);
/* All of them: the order, and whether its container runs. */
void worker_standalone_each(const struct worker *worker,
			    void (*visit)(void *context, const Fl__Task *order, bool runs),
			    void *context);
bool worker_standalone_is(const struct worker *worker, const struct container *container);
/* It runs, or its user or its policy is starting it. */
bool worker_standalone_is_wanted(const struct worker *worker, const char *id);
/* What its user asked for, by the container's ID; NULL: it is a service's. Borrowed. */
const Fl__OwnContainer *worker_standalone_order(const struct worker *worker, const char *id);

/* Whether the policy starts it again. after_restart: of the daemon, or the machine. Pure. */
bool standalone_restarts(const Fl__OwnContainer *own, int64_t exit_code, bool after_restart);
#endif
