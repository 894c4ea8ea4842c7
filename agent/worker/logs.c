/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Lines of this node's tasks for `service logs`. Each task's log is read in turn, a piece at a
 * time; to follow, its folder is watched, and tasks that start later join in. A piece that the
 * receiver has no room for is kept and sent again.
 */
#include <errno.h>
#include <limits.h>
#include <string.h>

#include "agent/log/attributes.h"
#include "agent/log/reader.h"
#include "agent/worker/internal.h"

enum {
	PIECE_LINES_MAX = 256,
	PIECE_BYTES_MAX = 64 << 10,
};

/* One task's log. */
struct source {
	struct source *next;
	struct worker_logs *logs;
	char *task_id, *service_id, *details;
	struct log_reader *reader;
	uv_fs_event_t watch;
};

/* Lines on their way: the messages point into `bytes`. */
struct piece {
	Fl__LogsMessage message;
	Fl__LogLine lines[PIECE_LINES_MAX], *list[PIECE_LINES_MAX];
	uint8_t bytes[PIECE_BYTES_MAX + LOG_ENTRY_MAX];
	size_t used, details; /* bytes: of the lines, and besides */
};

struct worker_logs {
	struct log_turn turn;
	struct worker_logs *next;
	struct worker *worker;
	Fl__AgentLogsRequest *request;
	int (*send)(void *context, const Fl__LogsMessage *message);
	void *context;
	struct source *first;
	struct piece piece;
	struct log_entry entry;
	unsigned int held; /* by its owner, and by each source's watch */
	bool full;         /* the piece waits for worker_logs_resume */
	bool over;
};

static bool is_listed(char *const *list, size_t count, const char *id)
{
	for (size_t i = 0; id && i < count; i++) {
		if (!strcmp(list[i], id))
			return true;
	}
	return false;
}

static bool is_wanted(const Fl__LogsRequest *request, const Fl__Task *task)
{
	const size_t named = request->n_task_ids + request->n_service_ids + request->n_node_ids;

	return !named || is_listed(request->task_ids, request->n_task_ids, task->id) ||
	       is_listed(request->service_ids, request->n_service_ids, task->service_id) ||
	       is_listed(request->node_ids, request->n_node_ids, task->node_id);
}

static void go_on(struct worker_logs *logs)
{
	log_turns_add(&logs->worker->log_turns, &logs->turn);
}

/* -- sources ---------------------------------------------------------------------------------- */
static void free_logs(struct worker_logs *logs)
{
	fl__agent_logs_request__free_unpacked(logs->request, NULL);
	free(logs);
}

static void free_source(struct source *source)
{
	if (source->reader)
		log_reader_close(source->reader);
	free(source->task_id);
	free(source->service_id);
	free(source->details);
	free(source);
}

static void release(struct worker_logs *logs)
{
	if (!--logs->held)
		free_logs(logs);
}

static void watch_closed(uv_handle_t *handle)
{
	struct source *source = handle->data;
	struct worker_logs *logs = source->logs;

	free_source(source);
	release(logs);
}

static void has_grown(uv_fs_event_t *watch, const char *name, int events, int status)
{
	const struct source *source = watch->data;

	(void)name, (void)events, (void)status;
	go_on(source->logs);
}

/* NULL: out of memory. */
static char *details_of(const struct container_record *record)
{
	char text[LOG_DETAILS_MAX];
	const size_t length = log_attributes_show(record->log_attributes, text);

	return strndup(text, length);
}

static int open_source(struct worker_logs *logs, const struct task *task, struct source *source)
{
	const Fl__LogsRequest *request = logs->request->request;
	const struct container_view view = container_view(task->container);
	const struct log_query query = {.stdout_ = request->stdout,
					.stderr_ = request->stderr,
					.since_ns = request->since,
					.until_ns = request->until,
					.tail = request->has_tail ? request->tail : -1,
					.ends = !request->follow};

	source->task_id = strdup(task->order->id);
	source->service_id = strdup(task->order->service_id ? task->order->service_id : "");
	source->details = details_of(view.record);
	if (!source->task_id || !source->service_id || !source->details)
		return -ENOMEM;
	return log_reader_open(view.log_path, &query, &source->reader);
}

static void add_source(struct worker_logs *logs, const struct task *task)
{
	struct source *source = calloc(1, sizeof(*source)), **last = &logs->first;
	int rc = source ? open_source(logs, task, source) : -ENOMEM;

	if (rc < 0) {
		worker_say(logs->worker, "warning: task %s: cannot read its log: %s", task->order->id, strerror(-rc));
		if (source)
			free_source(source);
		return;
	}
	source->logs = logs;
	source->watch.data = source;
	uv_fs_event_init(logs->worker->options.loop, &source->watch);
	logs->held++;
	if (logs->request->request->follow)
		uv_fs_event_start(&source->watch, has_grown, container_view(task->container).folder,
				  0);
	while (*last)
		last = &(*last)->next;
	*last = source;
}

void worker_logs_task_starts(struct worker *worker, const struct task *task)
{
	for (struct worker_logs *logs = worker->logs; logs; logs = logs->next) {
		const struct source *source = logs->first;

		while (source && strcmp(source->task_id, task->order->id) != 0)
			source = source->next;
		if (source || logs->over || !is_wanted(logs->request->request, task->order))
			continue;
		add_source(logs, task);
		go_on(logs);
	}
}

/* -- sending ---------------------------------------------------------------------------------- */
static void begin_piece(struct worker_logs *logs)
{
	struct piece *piece = &logs->piece;

	fl__logs_message__init(&piece->message);
	piece->message.has_subscription = true;
	piece->message.subscription = logs->request->subscription;
	piece->message.lines = piece->list;
	piece->used = piece->details = 0;
}

static void add_line(struct piece *piece, const struct source *source, const char *node_id,
		     const struct log_entry *entry)
{
	Fl__LogLine *line = &piece->lines[piece->message.n_lines];

	fl__log_line__init(line);
	line->node_id = (char *)node_id;
	line->service_id = source->service_id;
	line->task_id = source->task_id;
	if (*source->details)
		line->details = source->details;
	piece->details += strlen(source->details);
	line->has_time = line->has_stderr = line->has_data = true;
	line->time = entry->time_ns;
	line->stderr = entry->stream == LOG_STDERR;
	line->data = (ProtobufCBinaryData){entry->length, piece->bytes + piece->used};
	memcpy(piece->bytes + piece->used, entry->bytes, entry->length);
	piece->used += entry->length;
	piece->list[piece->message.n_lines++] = line;
}

/* From one task after the other. False: there is no more than this, for now. */
static bool fill_piece(struct worker_logs *logs, size_t *budget)
{
	struct piece *piece = &logs->piece;

	begin_piece(logs);
	for (const struct source *source = logs->first; source; source = source->next) {
		const struct task *task = task_find(logs->worker, source->task_id);
		const char *node_id = task ? task->order->node_id : NULL;
		int rc;

		while ((rc = log_reader_next(source->reader, budget, &logs->entry)) > 0) {
			add_line(piece, source, node_id, &logs->entry);
			if (piece->message.n_lines == PIECE_LINES_MAX ||
			    piece->used + piece->details >= PIECE_BYTES_MAX)
				return true;
		}
		if (rc == -EAGAIN)
			return true;
	}
	return false;
}

/* False: it has to wait, or nobody reads any more. */
static bool send_piece(struct worker_logs *logs)
{
	const int rc = logs->send(logs->context, &logs->piece.message);

	logs->full = rc == -ENOBUFS;
	if (logs->full)
		return false;
	logs->over = rc < 0 || logs->piece.message.end;
	logs->piece.message.n_lines = 0;
	return !logs->over;
}

static void take_turn(struct log_turn *turn)
{
	struct worker_logs *logs = (struct worker_logs *)turn;
	Fl__LogsMessage *message = &logs->piece.message;
	size_t budget = LOG_TURN_BYTES;

	if (logs->over || logs->full)
		return;
	/* What had to wait goes first. */
	if ((message->n_lines || message->end) && !send_piece(logs))
		return;
	while (budget) {
		const bool more = fill_piece(logs, &budget);

		if (!more && !message->n_lines) {
			if (logs->request->request->follow)
				return;
			message->has_end = message->end = true;
		}
		if ((message->n_lines || message->end) && !send_piece(logs))
			return;
	}
	go_on(logs);
}

_Static_assert(offsetof(struct worker_logs, turn) == 0, "a turn is its logs'");

/* -- opening and closing ---------------------------------------------------------------------- */
int worker_logs_open(struct worker *worker, const Fl__AgentLogsRequest *request,
		     int (*send)(void *context, const Fl__LogsMessage *message), void *context,
		     struct worker_logs **out)
{
	struct worker_logs *logs;

	if (!request->request)
		return -EINVAL;
	logs = calloc(1, sizeof(*logs));
	if (!logs)
		return -ENOMEM;
	logs->request = message_copy(&request->base);
	if (!logs->request) {
		free(logs);
		return -ENOMEM;
	}
	logs->turn.run = take_turn;
	logs->worker = worker;
	logs->send = send;
	logs->context = context;
	begin_piece(logs);
	logs->held = 1;
	logs->next = worker->logs;
	worker->logs = logs;
	for (const struct task *task = worker->first; task; task = task->next) {
		if (task->container && is_wanted(logs->request->request, task->order))
			add_source(logs, task);
	}
	go_on(logs);
	*out = logs;
	return 0;
}

void worker_logs_resume(struct worker_logs *logs)
{
	logs->full = false;
	go_on(logs);
}

void worker_logs_close(struct worker_logs *logs)
{
	struct worker_logs **at = &logs->worker->logs;

	while (*at != logs)
		at = &(*at)->next;
	*at = logs->next;
	log_turns_remove(&logs->worker->log_turns, &logs->turn);
	while (logs->first) {
		struct source *source = logs->first;

		logs->first = source->next;
		uv_close((uv_handle_t *)&source->watch, watch_closed);
	}
	release(logs);
}
