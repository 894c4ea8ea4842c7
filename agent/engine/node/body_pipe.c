/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/node/body_pipe.h"

#include <stdlib.h>
#include <string.h>

#include "control/api/upload.h"

enum { WAITING_MAX = 1 << 20 }; /* bytes for the pipe */

struct piece {
	uv_write_t write;
	char bytes[];
};

static void was_closed(uv_handle_t *handle)
{
	struct body_pipe *pipe = handle->data;

	pipe->closed(pipe->arg);
}

void body_pipe_close(struct body_pipe *pipe)
{
	pipe->request = NULL;
	if (!uv_is_closing((uv_handle_t *)&pipe->pipe))
		uv_close((uv_handle_t *)&pipe->pipe, was_closed);
}

/* Writes that the thread did not want any more fail: it has said why, or will. */
static void written(uv_write_t *write, int status)
{
	struct body_pipe *pipe = write->handle->data;

	(void)status;
	free(write);
	if (pipe->paused && pipe->request && pipe->pipe.write_queue_size < WAITING_MAX / 2) {
		pipe->paused = false;
		api_upload_pause(pipe->request, false);
	}
}

static void take(void *argument, const void *bytes, size_t size)
{
	struct body_pipe *pipe = argument;
	struct piece *piece;
	uv_buf_t buffer;

	if (!pipe->request)
		return;
	piece = malloc(sizeof(*piece) + size);
	if (!piece) {
		pipe->lost(pipe->arg);
		return;
	}
	memcpy(piece->bytes, bytes, size);
	buffer = uv_buf_init(piece->bytes, (unsigned int)size);
	if (uv_write(&piece->write, (uv_stream_t *)&pipe->pipe, &buffer, 1, written) < 0) {
		free(piece);
		return;
	}
	if (!pipe->paused && pipe->pipe.write_queue_size > WAITING_MAX) {
		pipe->paused = true;
		api_upload_pause(pipe->request, true);
	}
}

/* What waits in the loop still goes out before the pipe is closed. */
static void shut(uv_shutdown_t *shutdown, int status)
{
	struct body_pipe *pipe = shutdown->handle->data;

	(void)status;
	free(shutdown);
	body_pipe_close(pipe);
}

static void end(void *argument)
{
	struct body_pipe *pipe = argument;
	uv_shutdown_t *shutdown = pipe->request ? calloc(1, sizeof(*shutdown)) : NULL;

	if (!pipe->request)
		return;
	if (shutdown && !uv_shutdown(shutdown, (uv_stream_t *)&pipe->pipe, shut))
		return;
	free(shutdown);
	pipe->lost(pipe->arg);
	body_pipe_close(pipe);
}

int body_pipe_open(struct body_pipe *pipe, uv_loop_t *loop)
{
	int ends[2];
	const int rc = uv_pipe(ends, 0, UV_NONBLOCK_PIPE);

	if (rc < 0)
		return rc;
	uv_pipe_init(loop, &pipe->pipe, 0);
	pipe->pipe.data = pipe;
	uv_pipe_open(&pipe->pipe, ends[1]);
	return ends[0];
}

void body_pipe_start(struct body_pipe *pipe, struct api_request *request)
{
	static const struct api_upload_events events = {take, end};

	pipe->request = request;
	api_upload_start(request, &events, pipe);
}
