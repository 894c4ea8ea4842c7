/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/thread.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/watchdog.h"

void mesh_thread_work(struct mesh_thread *thread)
{
	if (thread->dp && !thread->busy && thread->ops->work(thread->dp))
		thread->wants(thread->context);
}

static void readable(uv_poll_t *poll, int status, int events)
{
	(void)status, (void)events;
	mesh_thread_work(poll->data);
}

static void handle_closed(uv_handle_t *handle)
{
	free(handle);
}

void mesh_thread_let_go(struct mesh_thread *thread)
{
	assert(!thread->busy);
	if (thread->poll)
		uv_close((uv_handle_t *)thread->poll, handle_closed);
	if (thread->dp)
		thread->ops->close(thread->dp);
	thread->poll = NULL;
	thread->dp = NULL;
}

static void run(void *context)
{
	struct mesh_thread *thread = context;
	struct dp_applied applied;
	int rc = 0;

	watchdog_expect(WATCHDOG_DATA_PLANE, WATCHDOG_LONG_WORK);
	thread->error = (struct error){0};
	thread->opened = !thread->dp;
	if (thread->opened)
		rc = thread->ops->open(thread->options, &thread->dp, &thread->error);
	if (!rc && thread->mesh && thread->prepare)
		thread->prepare(thread->context);
	if (rc)
		thread->opened = false;
	else if (thread->mesh)
		rc = thread->ops->apply(thread->dp, thread->mesh, &applied, &thread->error);
	thread->error.code = rc;
	watchdog_expect(WATCHDOG_DATA_PLANE, WATCHDOG_NOTHING);
	uv_async_send(thread->end);
}

static int watch(struct mesh_thread *thread)
{
	uv_poll_t *poll = thread->poll;

	if (!poll) {
		int rc;

		poll = calloc(1, sizeof(*poll));
		rc = poll ? uv_poll_init(thread->loop, poll, thread->ops->fd(thread->dp))
			  : UV_ENOMEM;
		if (rc) {
			free(poll);
			return rc;
		}
		poll->data = thread;
		thread->poll = poll;
	}
	return uv_poll_start(poll, UV_READABLE, readable);
}

static void ended(uv_async_t *end)
{
	struct mesh_thread *thread = end->data;
	struct error error;
	int rc;

	uv_thread_join(&thread->id);
	uv_close((uv_handle_t *)end, handle_closed);
	thread->end = NULL;
	thread->busy = false;
	rc = thread->dp ? watch(thread) : 0;
	if (rc) {
		error_set(&thread->error, rc, "cannot watch the data plane: %s", strerror(-rc));
		mesh_thread_let_go(thread);
		thread->opened = false;
	}
	error = thread->error;
	thread->applied(thread->context, &error, thread->opened);
}

int mesh_thread_apply(struct mesh_thread *thread, const struct dp_mesh *mesh)
{
	uv_async_t *end = calloc(1, sizeof(*end));
	int rc = end ? uv_async_init(thread->loop, end, ended) : UV_ENOMEM;

	assert(!thread->busy);
	if (rc) {
		free(end);
		return rc;
	}
	end->data = thread;
	thread->end = end;
	thread->mesh = mesh;
	if (thread->poll)
		uv_poll_stop(thread->poll);
	rc = uv_thread_create(&thread->id, run, thread);
	if (!rc) {
		thread->busy = true;
		return 0;
	}
	thread->end = NULL;
	uv_close((uv_handle_t *)end, handle_closed);
	if (thread->poll)
		uv_poll_start(thread->poll, UV_READABLE, readable);
	return rc;
}
