/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_THREAD_H
#define FL_AGENT_MESH_THREAD_H
/*
 * The data plane beside the loop. Opening it takes as long as the kernel's verifier does, and
 * applying waits for grace periods: on a busy machine longer than a leader waits for a sign of
 * life. Both are done on a thread of their own, one at a time, which lives as long as that takes:
 * libuv's pool may be busy with images when a task's connections have to go elsewhere. All else is
 * the loop's thread's.
 */
#include <uv.h>

#include "dataplane/dataplane.h"

struct mesh_thread {
	/* Set before the first call, and kept. */
	uv_loop_t *loop;
	const struct dataplane_ops *ops; /* NULL: no data plane */
	const struct dp_options *options;
	/* From the loop. What was to be applied is, or error says why not (code 0: it is). opened:
	 * the data plane was attached for it. */
	void (*applied)(void *context, const struct error *error, bool opened);
	void (*wants)(void *context); /* to be applied again: an interface has come */
	void (*prepare)(void *context); /* may be NULL. On the thread, before a mesh is applied; it may change that */
	void *context;

	struct dataplane *dp; /* NULL: not attached */
	bool busy;            /* until applied is called; dp and what is applied are the thread's */

	uv_poll_t *poll;
	uv_thread_t id;
	uv_async_t *end;
	const struct dp_mesh *mesh;
	struct error error;
	bool opened;
};

/* Attaches the data plane if it is not, and brings it to mesh, which must stay until applied is
 * called; NULL only attaches it. Not while busy. 0, or a negative errno where no thread is to be
 * had, and applied is not called. */
int mesh_thread_apply(struct mesh_thread *thread, const struct dp_mesh *mesh);
/* Each second: its next hops. Nothing while busy. */
void mesh_thread_work(struct mesh_thread *thread);
/* The data plane goes on. Not while busy. */
void mesh_thread_let_go(struct mesh_thread *thread);
#endif
