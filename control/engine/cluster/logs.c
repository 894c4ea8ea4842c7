/* SPDX-License-Identifier: BSD-2-Clause */
/* Lines of a service's or a task's containers, wherever they run. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/api/stream.h"
#include "control/base/clock.h"
#include "control/base/moment.h"
#include "control/base/nanoseconds.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"

enum {
	HEAD_SIZE = 256, /* of a line: its time and whose it is */
	DETAILS_SIZE = 32 << 10,
	PIECE_SIZE = 64 << 10,
};

struct reader {
	struct api_stream *stream;
	struct dispatcher_logs *logs;
	bool details, timestamps, tty;
	size_t written; /* lines of the message that comes again because there was no room */
	char piece[HEAD_SIZE + DETAILS_SIZE + PIECE_SIZE];
};

static void finish(struct reader *reader, bool broken)
{
	dispatcher_logs_close(reader->logs);
	api_stream_end(reader->stream, broken);
	free(reader);
}

/* Nine digits always, unlike Go's other times: columns stay in line. */
static size_t add_time(int64_t time_ns, char *text, size_t size)
{
	const time_t seconds = (time_t)(time_ns / NS_PER_S);
	struct tm parts;
	size_t used;

	gmtime_r(&seconds, &parts);
	used = strftime(text, size, "%Y-%m-%dT%H:%M:%S", &parts);
	return used +
	       (size_t)snprintf(text + used, size - used, ".%09dZ ", (int)(time_ns % NS_PER_S));
}

/* Those of its log driver's options, and whose it is: sorted by name, as dockerd has them. */
static size_t add_details(const Fl__LogLine *line, char *text)
{
	static const char own[] = "com.docker.swarm.";
	const char *details =
	    line->details && strlen(line->details) < DETAILS_SIZE ? line->details : "";
	const char *later = details;

	while (*later && strncmp(later, own, strlen(own)) < 0) {
		later += strcspn(later, ",");
		later += *later == ',';
	}
	return (size_t)snprintf(
	    text, HEAD_SIZE + DETAILS_SIZE,
	    "%.*s%s%snode.id=%.25s,%sservice.id=%.25s,%stask.id=%.25s%s%s ", (int)(later - details),
	    details, later > details && later[-1] != ',' ? "," : "", own,
	    line->node_id ? line->node_id : "", own, line->service_id ? line->service_id : "", own,
	    line->task_id ? line->task_id : "", *later ? "," : "", later);
}

static size_t add_head(const struct reader *reader, const Fl__LogLine *line, char *text)
{
	size_t used = 0;

	if (reader->timestamps)
		used = add_time(line->time, text, HEAD_SIZE);
	return reader->details ? used + add_details(line, text + used) : used;
}

static int write_line(struct reader *reader, const Fl__LogLine *line)
{
	const size_t head = add_head(reader, line, reader->piece);
	const size_t size = line->data.len < PIECE_SIZE ? line->data.len : PIECE_SIZE;

	if (size)
		memcpy(reader->piece + head, line->data.data, size);
	if (reader->tty)
		return api_stream_write(reader->stream, reader->piece, head + size);
	return api_stream_frame(reader->stream, line->stderr ? API_FRAME_STDERR : API_FRAME_STDOUT,
				reader->piece, head + size);
}

/* A client that has gone takes everything: on_gone has been or will be called. */
static bool on_lines(void *context, const Fl__LogsMessage *message)
{
	struct reader *reader = context;

	for (; reader->written < message->n_lines; reader->written++)
		if (write_line(reader, message->lines[reader->written]) == -ENOBUFS)
			return false;
	reader->written = 0;
	return true;
}

static void on_end(void *context, const char *error)
{
	struct reader *reader = context;
	char words[512];

	if (error && *error && !reader->tty) {
		const int size =
		    snprintf(words, sizeof(words), "Error grabbing logs: %.400s\n", error);

		api_stream_frame(reader->stream, API_FRAME_SYSTEM, words, (size_t)size);
	}
	finish(reader, false);
}

static void on_drain(void *argument)
{
	dispatcher_logs_resume(((struct reader *)argument)->logs);
}

static void on_gone(void *argument)
{
	finish(argument, false);
}

static int read_tail(const char *text, int64_t *tail, struct error *problem)
{
	char *end;

	*tail = -1;
	if (!text || !*text || strcmp(text, "all") == 0)
		return 0;
	errno = 0;
	*tail = strtoll(text, &end, 10);
	if (errno || *end)
		return error_set(problem, -EINVAL,
				   "tail value must be a positive integer or \"all\"");
	return *tail < 0 ? error_set(problem, -EINVAL, "negative tail values not supported") : 0;
}

static int read_request(const struct api_query *query, Fl__LogsRequest *wanted,
			struct error *problem)
{
	const int64_t now = clock_wall_ns();

	wanted->has_follow = wanted->has_stdout = wanted->has_stderr = wanted->has_tail = true;
	wanted->has_since = wanted->has_until = true;
	wanted->follow = api_query_bool(query, "follow", false);
	wanted->stdout = api_query_bool(query, "stdout", false);
	wanted->stderr = api_query_bool(query, "stderr", false);
	if (!wanted->stdout && !wanted->stderr)
		return error_set(problem, -EINVAL,
				   "Bad parameters: you must choose at least one stream");
	if (moment_parse(api_query_get(query, "since"), now, &wanted->since, problem) ||
	    moment_parse(api_query_get(query, "until"), now, &wanted->until, problem))
		return problem->code;
	return read_tail(api_query_get(query, "tail"), &wanted->tail, problem);
}

/* wanted: says of whom. */
static void start(struct engine *engine, struct api_request *request, Fl__LogsRequest *wanted,
		  const Fl__TaskSpec *task)
{
	static const struct api_stream_events events = {.on_drain = on_drain, .on_gone = on_gone};
	const struct api_query *query = api_request_query(request);
	struct error problem;
	struct reader *reader;
	int rc;

	if (read_request(query, wanted, &problem)) {
		api_reply_problem(request, &problem);
		return;
	}
	reader = calloc(1, sizeof(*reader));
	rc = !reader              ? -ENOMEM
	     : engine->dispatcher ? dispatcher_logs_open(engine->dispatcher, wanted, on_lines,
							 on_end, reader, &reader->logs)
				  : -ENOTCONN;
	if (rc) {
		free(reader);
		call_fail(request, rc);
		return;
	}
	reader->details = api_query_bool(query, "details", false);
	reader->timestamps = api_query_bool(query, "timestamps", false);
	reader->tty = task && task->container_spec && task->container_spec->tty;
	reader->stream = api_stream_start(
	    request, 200, api_request_output_type(request, reader->tty), &events, reader);
	if (!reader->stream) {
		dispatcher_logs_close(reader->logs);
		free(reader);
	}
}

void logs_of_service(struct engine *engine, struct api_request *request,
		     const struct store_view *view)
{
	const Fl__Service *service = lookup_object(request, view, STORE_SERVICE);
	Fl__LogsRequest wanted = FL__LOGS_REQUEST__INIT;
	char *ids[1];

	if (!service)
		return;
	ids[0] = service->id;
	wanted.n_service_ids = 1;
	wanted.service_ids = ids;
	start(engine, request, &wanted, service->spec ? service->spec->task_template : NULL);
}

void logs_of_task(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	const Fl__Task *task = lookup_object(request, view, STORE_TASK);
	Fl__LogsRequest wanted = FL__LOGS_REQUEST__INIT;
	char *ids[1];

	if (!task)
		return;
	ids[0] = task->id;
	wanted.n_task_ids = 1;
	wanted.task_ids = ids;
	start(engine, request, &wanted, task->spec);
}
