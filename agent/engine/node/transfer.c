/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/node/transfer.h"

#include <errno.h>
#include <pthread.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "control/api/stream.h"
#include "agent/engine/node/body_pipe.h"

enum { TRANSFERS_MAX = 64, PIECE = 64 << 10 };

struct transfer {
	struct loop_item ended; /* the first, for a cast: the thread is over */
	struct local *local;
	struct api_request *request;
	const struct transfer_kind *kind;
	void *context;
	pthread_t thread;
	int fd; /* the thread's */
	atomic_bool cancel;
	int rc;
	struct error error;
	bool thread_over, pipe_closed;

	struct body_pipe body; /* of one that takes */

	/* Of one that sends. */
	uv_pipe_t pipe;
	struct api_stream *stream; /* NULL: no byte has come */
	size_t waiting;            /* bytes of the piece that the stream did not take */
	char piece[PIECE];
};

static void *run(void *arg)
{
	struct transfer *transfer = arg;

	transfer->rc = transfer->kind->run(transfer->context, transfer->fd, &transfer->cancel,
					   &transfer->error);
	close(transfer->fd);
	loop_queue_push(&transfer->local->queue, &transfer->ended);
	return NULL;
}

static void answer(struct transfer *transfer)
{
	struct api_request *request = transfer->request;

	if (transfer->stream)
		api_stream_end(transfer->stream, transfer->rc < 0);
	else if (!transfer->rc)
		transfer->kind->reply(transfer->context, transfer->local, request);
	else if (transfer->kind->refuse)
		transfer->kind->refuse(transfer->context, request, transfer->rc, &transfer->error);
	else
		local_reply_error(request, transfer->rc, &transfer->error);
}

static void end_if_over(struct transfer *transfer)
{
	struct local *local = transfer->local;

	if (!transfer->thread_over || !transfer->pipe_closed)
		return;
	answer(transfer);
	transfer->kind->release(transfer->context);
	free(transfer);
	local->transfers--;
	local_release(local);
}

/* NULL: the request was answered. */
static struct transfer *new_transfer(struct local *local, struct api_request *request,
				     const struct transfer_kind *kind, void *context)
{
	struct transfer *transfer =
	    local->transfers < TRANSFERS_MAX ? calloc(1, sizeof(*transfer)) : NULL;

	if (transfer) {
		transfer->local = local;
		transfer->request = request;
		transfer->kind = kind;
		transfer->context = context;
		local->transfers++;
		local_hold(local);
		return transfer;
	}
	kind->release(context);
	api_reply_error(request, 503,
			"%d archives are being copied or saved already; try again when one is done",
			TRANSFERS_MAX);
	return NULL;
}

static void start_thread(struct transfer *transfer)
{
	const int rc = pthread_create(&transfer->thread, NULL, run, transfer);

	if (!rc)
		return;
	transfer->rc = error_set(&transfer->error, -rc, "%s", strerror(rc));
	transfer->thread_over = true;
	close(transfer->fd);
}

/* -- an answer -------------------------------------------------------------------------------- */

static void pipe_closed(uv_handle_t *handle)
{
	struct transfer *transfer = handle->data;

	transfer->pipe_closed = true;
	end_if_over(transfer);
}

static void close_pipe(struct transfer *transfer)
{
	if (!uv_is_closing((uv_handle_t *)&transfer->pipe))
		uv_close((uv_handle_t *)&transfer->pipe, pipe_closed);
}

static void sent_ended(struct loop_item *item)
{
	struct transfer *transfer = (struct transfer *)item;

	pthread_join(transfer->thread, NULL);
	transfer->thread_over = true;
	end_if_over(transfer);
}

/* The thread's next write fails. */
static void gone(void *argument)
{
	struct transfer *transfer = argument;

	transfer->cancel = true;
	close_pipe(transfer);
}

static void give_piece(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
	struct transfer *transfer = handle->data;

	(void)suggested;
	*buffer = uv_buf_init(transfer->piece, sizeof(transfer->piece));
}

static void was_read(uv_stream_t *pipe, ssize_t size, const uv_buf_t *buffer);

static void pass_on(struct transfer *transfer)
{
	const int rc = api_stream_write(transfer->stream, transfer->piece, transfer->waiting);

	if (rc == -ENOBUFS) { /* until on_drain */
		uv_read_stop((uv_stream_t *)&transfer->pipe);
		return;
	}
	transfer->waiting = 0;
	if (rc < 0)
		gone(transfer);
	else
		uv_read_start((uv_stream_t *)&transfer->pipe, give_piece, was_read);
}

static void drained(void *argument)
{
	struct transfer *transfer = argument;

	if (transfer->waiting && !uv_is_closing((uv_handle_t *)&transfer->pipe))
		pass_on(transfer);
}

static bool start_stream(struct transfer *transfer)
{
	static const struct api_stream_events events = {drained, gone};

	if (transfer->kind->begin)
		transfer->kind->begin(transfer->context, transfer->request);
	transfer->stream =
	    api_stream_start(transfer->request, 200, "application/x-tar", &events, transfer);
	return transfer->stream != NULL;
}

static void was_read(uv_stream_t *pipe, ssize_t size, const uv_buf_t *buffer)
{
	struct transfer *transfer = pipe->data;

	(void)buffer;
	if (size < 0) {
		close_pipe(transfer);
	} else if (size) {
		transfer->waiting = (size_t)size;
		if (transfer->stream || start_stream(transfer))
			pass_on(transfer);
		else
			gone(transfer);
	}
}

void transfer_send(struct local *local, struct api_request *request,
		   const struct transfer_kind *kind, void *context)
{
	struct transfer *transfer = new_transfer(local, request, kind, context);
	int ends[2], rc;

	if (!transfer)
		return;
	transfer->ended.run = sent_ended;
	uv_pipe_init(local->options.loop, &transfer->pipe, 0);
	transfer->pipe.data = transfer;
	rc = uv_pipe(ends, UV_NONBLOCK_PIPE, 0);
	if (rc < 0) {
		transfer->rc = error_set(&transfer->error, rc, "%s", strerror(-rc));
		transfer->thread_over = true;
		close_pipe(transfer);
		return;
	}
	uv_pipe_open(&transfer->pipe, ends[0]);
	transfer->fd = ends[1];
	api_request_on_gone(request, gone, transfer);
	start_thread(transfer);
	uv_read_start((uv_stream_t *)&transfer->pipe, give_piece, was_read);
}

/* -- a body ----------------------------------------------------------------------------------- */

static void taken_ended(struct loop_item *item)
{
	struct transfer *transfer = (struct transfer *)item;

	pthread_join(transfer->thread, NULL);
	transfer->thread_over = true;
	body_pipe_close(&transfer->body);
	end_if_over(transfer);
}

static void body_lost(void *arg)
{
	struct transfer *transfer = arg;

	transfer->cancel = true;
}

static void body_closed(void *arg)
{
	struct transfer *transfer = arg;

	transfer->pipe_closed = true;
	end_if_over(transfer);
}

static void sender_gone(void *argument)
{
	struct transfer *transfer = argument;

	transfer->cancel = true;
	body_pipe_close(&transfer->body);
}

void transfer_take(struct local *local, struct api_request *request,
		   const struct transfer_kind *kind, void *context)
{
	struct transfer *transfer = new_transfer(local, request, kind, context);

	if (!transfer)
		return;
	transfer->ended.run = taken_ended;
	transfer->body.lost = body_lost;
	transfer->body.closed = body_closed;
	transfer->body.arg = transfer;
	transfer->fd = body_pipe_open(&transfer->body, local->options.loop);
	if (transfer->fd < 0) {
		transfer->rc =
		    error_set(&transfer->error, transfer->fd, "%s", strerror(-transfer->fd));
		transfer->thread_over = transfer->pipe_closed = true;
		end_if_over(transfer);
		return;
	}
	api_request_on_gone(request, sender_gone, transfer);
	body_pipe_start(&transfer->body, request);
	start_thread(transfer);
	if (transfer->thread_over)
		body_pipe_close(&transfer->body);
}

_Static_assert(offsetof(struct transfer, ended) == 0, "an item is its transfer");
