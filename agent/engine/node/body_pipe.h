/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_NODE_BODY_PIPE_H
#define FL_AGENT_ENGINE_NODE_BODY_PIPE_H
/*
 * A request's body as a pipe, for a thread that reads it. What the thread does not take in time holds
 * the client back. For routes with API_ROUTE_UPLOAD.
 */
#include <uv.h>

#include "control/api/request.h"

struct body_pipe {
	uv_pipe_t pipe;
	struct api_request *request; /* NULL: closed */
	bool paused;
	void (*lost)(void *arg);   /* the rest of the body: out of memory */
	void (*closed)(void *arg); /* the last that comes; also after body_pipe_close */
	void *arg;
};

/* A descriptor from which to read, the caller's; or a negative errno, and nothing comes. */
int body_pipe_open(struct body_pipe *pipe, uv_loop_t *loop);
void body_pipe_start(struct body_pipe *pipe, struct api_request *request);
/* Before the request is given back, or after its client has gone. Again: nothing. */
void body_pipe_close(struct body_pipe *pipe);
#endif
