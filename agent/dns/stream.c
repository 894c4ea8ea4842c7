/* SPDX-License-Identifier: BSD-2-Clause */
/* Questions by TCP: each behind its length, in two bytes. Several may be under way; replies come as
 * they are ready. */
#include <stdlib.h>
#include <string.h>

#include "agent/dns/server.h"

enum { LENGTH = 2, QUESTION_MAX = 4096 };

struct stream {
	uv_tcp_t tcp;
	uv_timer_t idle;
	struct listener *listener;
	struct fair_item item; /* a task's connections, the longest idle first */
	unsigned int handles;
	size_t size;
	uint8_t bytes[LENGTH + QUESTION_MAX];
};

struct sent {
	uv_write_t request;
	uint8_t bytes[];
};

static void closed(uv_handle_t *handle)
{
	struct stream *stream = handle->data;
	struct listener *listener = stream->listener;

	if (--stream->handles)
		return;
	free(stream);
	listener_let_go(listener);
}

static void close_stream(struct stream *stream)
{
	if (uv_is_closing((uv_handle_t *)&stream->tcp))
		return;
	fair_remove(&stream->item);
	forward_forget(stream->listener, stream);
	uv_close((uv_handle_t *)&stream->tcp, closed);
	uv_close((uv_handle_t *)&stream->idle, closed);
}

static void close_oldest(const struct fair_holder *streams)
{
	close_stream(LIST_ENTRY(fair_oldest(streams), struct stream, item));
}

void streams_close(struct listener *listener)
{
	while (listener->streams.used)
		close_oldest(&listener->streams);
}

static void is_idle(uv_timer_t *timer)
{
	close_stream(timer->data);
}

static void sent(uv_write_t *request, int status)
{
	struct stream *stream = request->handle->data;

	free(request->data);
	if (status < 0 && status != UV_ECANCELED)
		close_stream(stream);
}

void stream_reply(struct stream *stream, const uint8_t *bytes, size_t size)
{
	struct sent *reply = malloc(sizeof(*reply) + LENGTH + size);
	const uv_buf_t buffer =
	    reply ? uv_buf_init((char *)reply->bytes, (unsigned int)(LENGTH + size))
		  : (uv_buf_t){0};

	if (!reply ||
	    uv_stream_get_write_queue_size((uv_stream_t *)&stream->tcp) > STREAM_QUEUE_MAX) {
		free(reply);
		close_stream(stream);
		return;
	}
	reply->bytes[0] = (uint8_t)(size >> 8);
	reply->bytes[1] = (uint8_t)size;
	memcpy(reply->bytes + LENGTH, bytes, size);
	reply->request.data = reply;
	uv_timer_again(&stream->idle);
	if (!uv_write(&reply->request, (uv_stream_t *)&stream->tcp, &buffer, 1, sent))
		return;
	free(reply);
	close_stream(stream);
}

static void give_buffer(uv_handle_t *handle, size_t wanted, uv_buf_t *out)
{
	struct stream *stream = handle->data;

	(void)wanted;
	*out = uv_buf_init((char *)stream->bytes + stream->size,
			   (unsigned int)(sizeof(stream->bytes) - stream->size));
}

/* False: it is closed now. */
static bool take_questions(struct stream *stream)
{
	const struct client client = {.listener = stream->listener, .stream = stream};
	size_t at = 0;

	while (stream->size - at >= LENGTH) {
		const size_t size = (size_t)stream->bytes[at] << 8 | stream->bytes[at + 1];

		if (size > QUESTION_MAX)
			return false;
		if (stream->size - at < LENGTH + size)
			break;
		client_asks(&client, stream->bytes + at + LENGTH, size);
		if (uv_is_closing((uv_handle_t *)&stream->tcp))
			return false;
		at += LENGTH + size;
	}
	stream->size -= at;
	memmove(stream->bytes, stream->bytes + at, stream->size);
	return true;
}

static void received(uv_stream_t *tcp, ssize_t size, const uv_buf_t *buffer)
{
	struct stream *stream = tcp->data;

	(void)buffer;
	if (size > 0) {
		stream->size += (size_t)size;
		fair_touch(&stream->item);
		uv_timer_again(&stream->idle);
	}
	if (size < 0 || !take_questions(stream))
		close_stream(stream);
}

void stream_take(uv_stream_t *server, int status)
{
	struct listener *listener = server->data;
	struct stream *stream = status ? NULL : calloc(1, sizeof(*stream));

	if (!stream)
		return;
	stream->listener = listener;
	stream->handles = 2;
	stream->tcp.data = stream->idle.data = stream;
	uv_tcp_init(&listener->dns->loop, &stream->tcp);
	uv_timer_init(&listener->dns->loop, &stream->idle);
	fair_add(&listener->streams, &stream->item, 1);
	listener->handles++;
	uv_timer_start(&stream->idle, is_idle, STREAM_IDLE_MS, STREAM_IDLE_MS);
	if (uv_accept(server, (uv_stream_t *)&stream->tcp) ||
	    listener->streams.used > STREAMS_TASK_MAX ||
	    uv_read_start((uv_stream_t *)&stream->tcp, give_buffer, received))
		close_stream(stream);
	if (listener->dns->streams.used > listener->dns->streams_max)
		close_oldest(fair_largest(&listener->dns->streams));
}
