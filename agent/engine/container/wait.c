/* SPDX-License-Identifier: BSD-2-Clause */
/* Requests that wait for a container's end: docker wait, and what goes on after it. */
#include <string.h>

#include "control/api/stream.h"
#include "agent/engine/container/internal.h"

/* -- an answer after the end ------------------------------------------------------------------ */
struct after {
	struct runtime_watcher watcher;
	struct local *local;
	struct api_request *request;
	char id[CONTAINER_ID_MAX + 1];
	void (*then)(struct local *local, struct api_request *request, struct container *container);
};

static void end_after(struct after *after)
{
	runtime_unwatch(after->local->options.runtime, &after->watcher);
	free(after);
}

static void after_changed(struct runtime_watcher *watcher, struct container *container, bool gone)
{
	struct after *after = (struct after *)watcher;
	const struct after found = *after;
	const struct container_view view = container_view(container);

	if (strcmp(view.record->id, after->id) != 0 || (!gone && view.state != CONTAINER_EXITED))
		return;
	api_request_on_gone(after->request, NULL, NULL);
	end_after(after);
	found.then(found.local, found.request, gone ? NULL : container);
}

static void after_gone(void *argument)
{
	struct after *after = argument;
	struct api_request *request = after->request;

	end_after(after);
	api_reply_empty(request, 204);
}

void local_after_end(struct local *local, struct api_request *request, struct container *container,
		     void (*then)(struct local *local, struct api_request *request,
				  struct container *container))
{
	const struct container_view view = container_view(container);
	struct after *after;

	if (view.state == CONTAINER_EXITED || view.state == CONTAINER_CREATED) {
		then(local, request, container);
		return;
	}
	after = calloc(1, sizeof(*after));
	if (!after) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	*after = (struct after){
	    .watcher.changed = after_changed, .local = local, .request = request, .then = then};
	strcpy(after->id, view.record->id);
	runtime_watch(local->options.runtime, &after->watcher);
	api_request_on_gone(request, after_gone, after);
}

/* -- docker wait ------------------------------------------------------------------------------ */
enum condition { WAIT_NOT_RUNNING, WAIT_NEXT_EXIT, WAIT_REMOVED };

struct waiting {
	struct runtime_watcher watcher;
	struct local *local;
	struct api_stream *stream;
	char id[CONTAINER_ID_MAX + 1];
	enum condition condition;
};

static void tell(struct api_stream *stream, int exit_code)
{
	json_t *json = json_pack("{s:n, s:i}", "Error", "StatusCode", exit_code);

	api_stream_json(stream, json);
	json_decref(json);
	api_stream_end(stream, false);
}

static void wait_changed(struct runtime_watcher *watcher, struct container *container, bool gone)
{
	struct waiting *waiting = (struct waiting *)watcher;
	const struct container_view view = container_view(container);

	if (strcmp(view.record->id, waiting->id) != 0 ||
	    (!gone && (waiting->condition == WAIT_REMOVED || view.state != CONTAINER_EXITED)))
		return;
	runtime_unwatch(waiting->local->options.runtime, watcher);
	tell(waiting->stream, view.exit_code);
	free(waiting);
}

static void wait_gone(void *argument)
{
	struct waiting *waiting = argument;

	runtime_unwatch(waiting->local->options.runtime, &waiting->watcher);
	api_stream_end(waiting->stream, false);
	free(waiting);
}

static bool parse_condition(struct api_request *request, enum condition *out)
{
	static const char *const names[] = {"not-running", "next-exit", "removed"};
	const char *text = api_query_get(api_request_query(request), "condition");

	if (!text || !*text)
		text = names[0];
	for (unsigned int i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (!strcmp(text, names[i])) {
			*out = (enum condition)i;
			return true;
		}
	}
	api_reply_error(request, 400, "invalid condition: \"%s\"", text);
	return false;
}

/* The client wants the headers at once: from then on nothing that happens can be missed. */
void local_container_wait(struct api_request *request, void *context)
{
	static const struct api_stream_events events = {.on_gone = wait_gone};
	struct local *local = context;
	struct container *container = local_container(local, request);
	enum condition condition;
	struct container_view view;
	struct waiting *waiting;

	if (!container || !parse_condition(request, &condition))
		return;
	view = container_view(container);
	waiting = calloc(1, sizeof(*waiting));
	if (!waiting) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	waiting->local = local;
	waiting->condition = condition;
	waiting->watcher.changed = wait_changed;
	strcpy(waiting->id, view.record->id);
	waiting->stream = api_stream_start(request, 200, "application/json", &events, waiting);
	if (!waiting->stream) {
		free(waiting);
	} else if (condition == WAIT_NOT_RUNNING &&
		   (view.state == CONTAINER_EXITED || view.state == CONTAINER_CREATED)) {
		tell(waiting->stream, view.exit_code);
		free(waiting);
	} else {
		runtime_watch(local->options.runtime, &waiting->watcher);
	}
}
