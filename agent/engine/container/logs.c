/* SPDX-License-Identifier: BSD-2-Clause */
/* docker logs: entries as frames (or plain, of a terminal), and on while the container runs. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "agent/log/attributes.h"
#include "agent/log/reader.h"
#include "control/api/stream.h"
#include "control/base/clock.h"
#include "control/base/list.h"
#include "control/base/moment.h"
#include "control/base/nanoseconds.h"
#include "agent/engine/container/internal.h"

enum {
	TIME_SIZE = 40,
	PREFIX_SIZE = TIME_SIZE + LOG_DETAILS_MAX + 1,
};

/*
 * Follows by the folder's changes; the runtime says when the container has ended, and a timer when
 * --until has come. Nothing of it is freed before all three are closed.
 */
struct logs {
	struct runtime_watcher watcher;
	struct log_turn turn;
	struct local *local;
	struct api_stream *stream; /* NULL: over */
	struct log_reader *reader;
	uv_fs_event_t folder;
	uv_timer_t timer;
	unsigned int handles;
	char id[CONTAINER_ID_MAX + 1];
	int64_t until_ns;
	bool follow, ended, tty, timestamps, has_details;
	bool full; /* the client is slow: `entry` waits */
	struct log_entry entry;
	size_t details_length;
	char details[LOG_DETAILS_MAX]; /* of each line */
	char line[PREFIX_SIZE + LOG_ENTRY_MAX];
};

static void handle_closed(uv_handle_t *handle)
{
	struct logs *logs = handle->data;

	if (--logs->handles)
		return;
	log_reader_close(logs->reader);
	free(logs);
}

static void finish(struct logs *logs)
{
	if (!logs->stream)
		return;
	api_stream_end(logs->stream, false);
	logs->stream = NULL;
	log_turns_remove(&logs->local->logs, &logs->turn);
	runtime_unwatch(logs->local->options.runtime, &logs->watcher);
	uv_close((uv_handle_t *)&logs->folder, handle_closed);
	uv_close((uv_handle_t *)&logs->timer, handle_closed);
}

/* Time and details stand before each line; times have nine digits, so that lines are aligned. */
static size_t make_prefix(const struct logs *logs, char *out)
{
	const time_t seconds = logs->entry.time_ns / NS_PER_S;
	char day[24] = "";
	struct tm time;
	size_t length = 0;

	if (logs->timestamps && gmtime_r(&seconds, &time)) {
		strftime(day, sizeof(day), "%Y-%m-%dT%H:%M:%S", &time);
		length = (size_t)snprintf(out, TIME_SIZE, "%s.%09ldZ ", day,
					  (long)(logs->entry.time_ns % NS_PER_S));
	}
	if (logs->has_details) {
		memcpy(out + length, logs->details, logs->details_length);
		length += logs->details_length;
		out[length++] = ' ';
	}
	return length;
}

static int send_entry(struct logs *logs)
{
	const struct log_entry *entry = &logs->entry;
	const size_t prefix = make_prefix(logs, logs->line);
	const size_t length = prefix + entry->length;

	memcpy(logs->line + prefix, entry->bytes, entry->length);
	if (logs->tty)
		return api_stream_write(logs->stream, logs->line, length);
	return api_stream_frame(logs->stream,
				entry->stream == LOG_STDERR ? API_FRAME_STDERR : API_FRAME_STDOUT,
				logs->line, length);
}

/* What there is, as long as the client takes it and the turn lasts. */
static int read_some(struct logs *logs)
{
	size_t budget = LOG_TURN_BYTES;
	int rc = 0;

	while (logs->full || (rc = log_reader_next(logs->reader, &budget, &logs->entry)) > 0) {
		rc = send_entry(logs);
		logs->full = rc == -ENOBUFS;
		if (rc < 0)
			break;
	}
	return rc;
}

static void go_on(struct logs *logs)
{
	log_turns_add(&logs->local->logs, &logs->turn);
}

static void take_turn(struct log_turn *turn)
{
	struct logs *logs = LIST_ENTRY(turn, struct logs, turn);
	const int rc = read_some(logs);

	if (rc == -EAGAIN)
		go_on(logs);
	else if (rc != -ENOBUFS && (rc < 0 || !logs->follow || logs->ended)) /* else on_drain */
		finish(logs);
}

static void drained(void *argument)
{
	go_on(argument);
}

static void gone(void *argument)
{
	finish(argument);
}

static void grown(uv_fs_event_t *event, const char *name, int events, int status)
{
	struct logs *logs = event->data;

	(void)name, (void)events, (void)status;
	if (logs->stream && !logs->full)
		go_on(logs);
}

static void changed(struct runtime_watcher *watcher, struct container *container, bool removed)
{
	struct logs *logs = (struct logs *)watcher;
	const struct container_view view = container_view(container);

	if (strcmp(view.record->id, logs->id) != 0 || (!removed && view.state != CONTAINER_EXITED))
		return;
	logs->ended = true;
	if (!logs->full)
		go_on(logs);
}

static void until_came(uv_timer_t *timer)
{
	struct logs *logs = timer->data;

	logs->ended = true;
	if (logs->stream && !logs->full)
		go_on(logs);
}

static int begin_following(struct logs *logs, const struct container_view *view)
{
	const int64_t left_ns = logs->until_ns - clock_wall_ns();

	if (logs->until_ns)
		uv_timer_start(&logs->timer, until_came,
			       left_ns < 0 ? 0 : (uint64_t)(left_ns / NS_PER_MS) + 1, 0);
	return uv_fs_event_start(&logs->folder, grown, view->folder, 0);
}

/* -- the request ------------------------------------------------------------------------------ */
static int64_t read_tail(const struct api_query *query)
{
	int64_t tail = -1;

	/* "all", and what is no number, are all. */
	return api_query_int64(query, "tail", -1, &tail, NULL) < 0 || tail < 0 ? -1 : tail;
}

static int read_query(const struct api_query *query, const struct container_view *view,
		      struct log_query *wanted, struct error *error)
{
	const int64_t now = clock_wall_ns();

	*wanted = (struct log_query){.stdout_ = api_query_bool(query, "stdout", false),
				     .stderr_ = api_query_bool(query, "stderr", false),
				     .tail = read_tail(query),
				     .ends = !api_query_bool(query, "follow", false) ||
					     view->state == CONTAINER_EXITED};
	if (!wanted->stdout_ && !wanted->stderr_)
		return error_set(error, -EINVAL,
				   "Bad parameters: you must choose at least one stream");
	if (moment_parse(api_query_get(query, "since"), now, &wanted->since_ns, error) < 0)
		return error->code;
	return moment_parse(api_query_get(query, "until"), now, &wanted->until_ns, error);
}

static struct logs *new_logs(struct local *local, const struct api_query *query,
			     const struct container_view *view, const struct log_query *wanted)
{
	struct logs *logs = calloc(1, sizeof(*logs));

	if (!logs || log_reader_open(view->log_path, wanted, &logs->reader) < 0) {
		free(logs);
		return NULL;
	}
	logs->local = local;
	logs->turn.run = take_turn;
	logs->watcher.changed = changed;
	logs->until_ns = wanted->until_ns;
	logs->tty = view->record->tty;
	logs->timestamps = api_query_bool(query, "timestamps", false);
	logs->has_details = api_query_bool(query, "details", false);
	logs->details_length = log_attributes_show(view->record->log_attributes, logs->details);
	logs->follow = !wanted->ends;
	strcpy(logs->id, view->record->id);
	return logs;
}

void local_container_logs(struct api_request *request, void *context)
{
	static const struct api_stream_events events = {.on_drain = drained, .on_gone = gone};
	const struct api_query *query = api_request_query(request);
	struct local *local = context;
	const struct container *container = local_container(local, request);
	struct container_view view;
	struct log_query wanted;
	struct error error;
	struct logs *logs;

	if (!container)
		return;
	view = container_view(container);
	if (read_query(query, &view, &wanted, &error) < 0) {
		api_reply_problem(request, &error);
		return;
	}
	logs = new_logs(local, query, &view, &wanted);
	if (!logs) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	logs->stream = api_stream_start(
	    request, 200, api_request_output_type(request, view.record->tty), &events, logs);
	if (!logs->stream) {
		log_reader_close(logs->reader);
		free(logs);
		return;
	}
	uv_fs_event_init(local->options.loop, &logs->folder);
	uv_timer_init(local->options.loop, &logs->timer);
	logs->folder.data = logs->timer.data = logs;
	logs->handles = 2;
	runtime_watch(local->options.runtime, &logs->watcher);
	if (logs->follow && begin_following(logs, &view) < 0)
		logs->follow = false; /* no more watches: what there is, and no more */
	go_on(logs);
}
