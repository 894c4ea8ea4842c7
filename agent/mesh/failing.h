/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_FAILING_H
#define FL_AGENT_MESH_FAILING_H
/*
 * Watches this node's tasks (dataplane/outliers/). The node names the failing ones in its description, and the leader
 * ejects them (control/mesh/ejections.c). The loop's thread alone.
 */
#include "agent/mesh/apply.h"

struct mesh_failing;

/* Calls options->keys when the description has changed. options must outlive it. NULL: no memory or descriptor. */
struct mesh_failing *mesh_failing_open(const struct mesh_apply_options *options);
void mesh_failing_close(struct mesh_failing *failing); /* NULL is fine; the loop frees it */
/* After each apply, and after the node has left its cluster. */
void mesh_failing_follow(struct mesh_failing *failing, const struct mesh_state *state, const struct mesh_self *self);
/* For NodeDescription.failing_tasks: one block to free(), good until the loop goes on. NULL: there is none. */
Fl__FailingTask **mesh_failing_tasks(const struct mesh_failing *failing, size_t *count);
#endif
