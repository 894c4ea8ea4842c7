/* SPDX-License-Identifier: BSD-2-Clause */
/* docker attach, docker run without -d: what a container says, and what is typed to it (agent/container/attach.h). */
#include "agent/container/attach.h"

#include <errno.h>
#include <string.h>

#include "control/api/hijack.h"
#include "control/api/stream.h"
#include "control/base/json_auto.h"
#include "agent/engine/container/internal.h"

struct attached {
	struct container_attachment *attachment;
	struct api_hijack *hijack; /* one of the two */
	struct api_stream *stream;
	bool tty, input, ends_input; /* with the client's: docker run -i */
	bool hears[2];               /* by stream */
	/* What the client has yet to take. */
	enum log_stream held_stream;
	size_t held_length;
	char held[32 << 10];
};

static int send_bytes(const struct attached *attached, enum log_stream stream, const char *bytes,
		      size_t length)
{
	const enum api_frame_stream which =
	    stream == LOG_STDERR ? API_FRAME_STDERR : API_FRAME_STDOUT;

	if (attached->hijack)
		return attached->tty ? api_hijack_write(attached->hijack, bytes, length)
				     : api_hijack_frame(attached->hijack, which, bytes, length);
	return attached->tty ? api_stream_write(attached->stream, bytes, length)
			     : api_stream_frame(attached->stream, which, bytes, length);
}

static bool said(void *arg, enum log_stream stream, const char *bytes, size_t length)
{
	struct attached *attached = arg;

	if (!attached->hears[stream] || send_bytes(attached, stream, bytes, length) != -ENOBUFS)
		return true;
	memcpy(attached->held, bytes, length);
	attached->held_length = length;
	attached->held_stream = stream;
	return false;
}

static void client_drained(void *argument)
{
	struct attached *attached = argument;

	if (!attached->held_length || send_bytes(attached, attached->held_stream, attached->held,
						 attached->held_length) == -ENOBUFS)
		return;
	attached->held_length = 0;
	container_attachment_resume(attached->attachment);
}

static void client_typed(void *argument, const void *bytes, size_t size)
{
	const struct attached *attached = argument;

	if (attached->input &&
	    container_attachment_write(attached->attachment, bytes, size) == -ENOBUFS)
		api_hijack_pause(attached->hijack, true);
}

static void input_drained(void *arg)
{
	const struct attached *attached = arg;

	if (attached->hijack)
		api_hijack_pause(attached->hijack, false);
}

static void client_ended(void *argument)
{
	struct attached *attached = argument;

	if (attached->ends_input)
		container_attachment_end_input(attached->attachment);
	attached->ends_input = false;
}

static void let_go(struct attached *attached)
{
	container_attachment_close(attached->attachment);
	if (attached->hijack)
		api_hijack_end(attached->hijack);
	if (attached->stream)
		api_stream_end(attached->stream, false);
	free(attached);
}

static void container_over(void *arg)
{
	let_go(arg);
}

static void client_gone(void *argument)
{
	client_ended(argument);
	let_go(argument);
}

static void answer(struct attached *attached, struct api_request *request)
{
	static const struct api_hijack_events hijack = {client_typed, client_ended, client_drained,
							client_gone};
	static const struct api_stream_events stream = {client_drained, client_gone};
	const char *type = api_request_output_type(request, attached->tty);

	if (api_request_wants_upgrade(request))
		attached->hijack = api_hijack_start(request, type, &hijack, attached);
	else
		attached->stream = api_stream_start(request, 200, type, &stream, attached);
	if (!attached->hijack && !attached->stream)
		client_gone(attached);
}

/* Clients say it when they make the container, or the program sees its terminal grow. */
static void set_first_size(struct container *container)
{
	const struct container_view view = container_view(container);
	const json_t *size =
	    json_object_get(json_object_get(view.record->asked, "HostConfig"), "ConsoleSize");
	const json_int_t rows = json_integer_value(json_array_get(size, 0));
	const json_int_t columns = json_integer_value(json_array_get(size, 1));

	if (view.record->tty && !local_lives(container) && rows > 0 && rows <= UINT16_MAX &&
	    columns > 0 && columns <= UINT16_MAX)
		(void)container_resize(container, (unsigned short)rows, (unsigned short)columns,
				       NULL);
}

void local_container_attach(struct api_request *request, void *context)
{
	const struct api_query *query = api_request_query(request);
	struct container *container = local_container(context, request);
	struct attached *attached;
	struct container_view view;
	struct error error;
	int rc;

	if (!container)
		return;
	if (api_query_bool(query, "logs", false) || !api_query_bool(query, "stream", false)) {
		api_reply_error(
		    request, 400,
		    "attach gives what is said from now on (stream=1, logs=0); what was "
		    "said before is at /containers/%s/logs",
		    api_request_param(request, "id"));
		return;
	}
	view = container_view(container);
	if (view.paused) {
		api_reply_error(request, 409,
				"Container %s is paused, unpause the container before attach.",
				view.record->id);
		return;
	}
	attached = calloc(1, sizeof(*attached));
	if (!attached) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	attached->tty = view.record->tty;
	attached->input = api_query_bool(query, "stdin", false) && view.record->open_stdin;
	attached->ends_input = attached->input && !attached->tty &&
			       json_is_true(json_object_get(
				   json_object_get(view.record->asked, "Config"), "StdinOnce"));
	attached->hears[LOG_STDOUT] = api_query_bool(query, "stdout", false);
	attached->hears[LOG_STDERR] = api_query_bool(query, "stderr", false);
	rc = container_attach(
	    container, &(struct attachment_events){said, input_drained, container_over, attached},
	    &attached->attachment, &error);
	if (rc < 0) {
		free(attached);
		api_reply_error(request, rc == -ENOTSUP ? 409 : 500, "%s", error.message);
		return;
	}
	set_first_size(container);
	local_container_happened(context, container, "attach", NULL);
	answer(attached, request);
}

void local_container_resize(struct api_request *request, void *context)
{
	const struct api_query *query = api_request_query(request);
	struct container *container = local_container(context, request);
	int64_t rows = 0, columns = 0;
	struct error error;

	if (!container)
		return;
	if (api_query_int64(query, "h", 0, &rows, &error) < 0 ||
	    api_query_int64(query, "w", 0, &columns, &error) < 0) {
		api_reply_problem(request, &error);
	} else if (!local_lives(container)) {
		api_reply_error(request, 409, "Container %s is not running",
				container_view(container).record->id);
	} else if (rows > 0 && rows <= UINT16_MAX && columns > 0 && columns <= UINT16_MAX &&
		   container_resize(container, (unsigned short)rows, (unsigned short)columns,
				    &error) < 0) {
		api_reply_error(request, 409, "%s", error.message);
	} else { /* what is no size is passed over, as by dockerd */
		api_reply_empty(request, 200);
	}
}
