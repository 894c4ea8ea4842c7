/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/page.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/api/server.h"
#include "control/api/stream.h"
#include "agent/page/assets.h"
#include "agent/page/guard.h"
#include "agent/page/state.h"
#include "agent/page/status.h"
#include "agent/page/traffic.h"

enum {
	BATCH_BYTES = 32 << 10,
	CONNECTIONS_MAX = 2 * PAGE_READERS_MAX, /* the others fetch the page */
	TOPICS = 3,
	HANDLES = 2,
};

struct reader {
	struct reader *next;
	struct page *page;
	struct api_stream *stream;
	struct board_place places[TOPICS];
	uint64_t took; /* by the loop's clock: when nothing waited for it */
};

struct page {
	struct page_options options;
	struct guard guard;
	struct api_routes table;
	struct api_server *server;
	struct reader *readers;
	unsigned int reader_count;
	struct board *boards[TOPICS];
	struct page_state state;
	bool complete; /* a round of it has ended: there is something to say */
	struct traffic traffic;
	uint64_t traffic_due;
	struct page_status status;
	uv_timer_t timer; /* while there are readers */
	uv_idle_t turn;   /* while a round goes on */
	unsigned int closing_parts;
	void (*closed)(void *context);
	void *closed_context;
	char batch[BATCH_BYTES];
};

static const char *const topics[TOPICS] = {"state", "traffic", "status"};

/* -- readers ----------------------------------------------------------------------------------- */

static void rest(struct page *page)
{
	uv_timer_stop(&page->timer);
	uv_idle_stop(&page->turn);
	page_state_release(&page->state);
	page->state.index = 0;
	page->complete = false;
	for (int i = 0; i < TOPICS; i++)
		board_clear(page->boards[i]);
	if (!page->traffic.busy)
		traffic_forget(&page->traffic);
}

static void leave(struct reader *reader, bool broken)
{
	struct page *page = reader->page;
	struct reader **at = &page->readers;

	while (*at != reader)
		at = &(*at)->next;
	*at = reader->next;
	api_stream_end(reader->stream, broken);
	free(reader);
	if (!--page->reader_count)
		rest(page);
}

static void on_gone(void *argument)
{
	leave(argument, false);
}

/* False: it has no room for more. */
static bool tell_topic(struct reader *reader, int topic)
{
	struct page *page = reader->page;
	const size_t start =
	    (size_t)snprintf(page->batch, sizeof(page->batch), "event: %s\ndata: ", topics[topic]);
	static const char end[] = "\n\n";

	for (;;) {
		struct board_place place = reader->places[topic];
		size_t size = board_read(page->boards[topic], &place, page->batch + start,
					 sizeof(page->batch) - start - sizeof(end));

		if (!size)
			return true;
		size += start;
		memcpy(page->batch + size, end, sizeof(end));
		if (api_stream_write(reader->stream, page->batch, size + sizeof(end) - 1))
			return false;
		reader->places[topic] = place;
	}
}

static void tell(struct reader *reader)
{
	for (int i = 0; reader->page->complete && i < TOPICS; i++)
		if (!tell_topic(reader, i))
			return;
}

static void on_drain(void *argument)
{
	tell(argument);
}

/* Who has not taken the last word yet gets the newest one later, in place of all between. */
static void tell_all(struct page *page, bool greet)
{
	static const char beat[] = "event: beat\ndata:\n\n";
	const uint64_t now = uv_now(page->options.loop);

	for (struct reader *reader = page->readers, *next; reader; reader = next) {
		next = reader->next;
		if (api_stream_waiting(reader->stream)) {
			if (now - reader->took > PAGE_STALL_MS)
				leave(reader, true);
			continue;
		}
		reader->took = now;
		tell(reader);
		if (greet && page->complete)
			(void)api_stream_write(reader->stream, beat, sizeof(beat) - 1);
	}
}

static void on_turn(uv_idle_t *turn)
{
	struct page *page = turn->data;

	if (page_state_turn(&page->state))
		return;
	uv_idle_stop(turn);
	page->complete = true;
	tell_all(page, false);
}

static void on_timer(uv_timer_t *timer)
{
	struct page *page = timer->data;
	const uint64_t now = uv_now(page->options.loop);
	const bool is_due = now >= page->traffic_due;

	if (is_due) {
		page->traffic_due = now + PAGE_TRAFFIC_MS;
		traffic_look(&page->traffic);
	}
	page_status_look(&page->status);
	if (page_state_look(&page->state))
		uv_idle_start(&page->turn, on_turn);
	else
		page->complete = true;
	tell_all(page, is_due);
}

/* -- requests ---------------------------------------------------------------------------------- */

static bool let_in(const struct page *page, struct api_request *request)
{
	/* The page is all of one origin, and nobody's frame. */
	static const char *const headers[] = {
	    "Cache-Control",
	    "no-store",
	    "Content-Security-Policy",
	    "default-src 'none'; script-src 'self'; style-src 'self'; "
	    "connect-src 'self'; img-src data:; base-uri 'none'; "
	    "form-action 'none'; frame-ancestors 'none'",
	    "Cross-Origin-Resource-Policy",
	    "same-origin",
	    "Referrer-Policy",
	    "no-referrer",
	    "X-Content-Type-Options",
	    "nosniff",
	    NULL};
	static const char *const ask[] = {
	    "WWW-Authenticate", "Basic realm=\"Fairlead: any name, and the token\"", NULL};
	const char *host = api_request_header(request, "Host");

	switch (guard_check(&page->guard, host, api_request_header(request, "Origin"),
			    api_request_header(request, "Authorization"))) {
	case GUARD_WELCOME:
		api_request_set_headers(request, headers);
		return true;
	case GUARD_NO_TOKEN:
		api_request_set_headers(request, ask);
		api_reply_error(
		    request, 401,
		    "this page is for who has the token of --page-token-file: give any name, "
		    "and the token as the password");
		return false;
	case GUARD_FOREIGN:
		break;
	}
	api_reply_error(
	    request, 403,
	    "this page answers to no other site, and \"%.100s\" may be one: open it by the "
	    "node's address, or as localhost",
	    host ? host : "");
	return false;
}

static void reply_asset(struct api_request *request, const struct page *page, const char *type,
			const char *text)
{
	if (let_in(page, request))
		api_reply_bytes(request, 200, type, text, strlen(text));
}

static void get_html(struct api_request *request, void *context)
{
	reply_asset(request, context, "text/html; charset=utf-8", page_html);
}

static void get_css(struct api_request *request, void *context)
{
	reply_asset(request, context, "text/css; charset=utf-8", page_css);
}

static void get_js(struct api_request *request, void *context)
{
	reply_asset(request, context, "text/javascript; charset=utf-8", page_js);
}

static void get_status_js(struct api_request *request, void *context)
{
	reply_asset(request, context, "text/javascript; charset=utf-8", status_js);
}

static void get_events(struct api_request *request, void *context)
{
	static const struct api_stream_events events = {.on_drain = on_drain, .on_gone = on_gone};
	struct page *page = context;
	struct reader *reader;

	if (!let_in(page, request))
		return;
	if (page->reader_count == PAGE_READERS_MAX) {
		api_reply_error(
		    request, 503,
		    "%d others look at this node's page already: close one of theirs, or look at "
		    "another manager's",
		    PAGE_READERS_MAX);
		return;
	}
	reader = calloc(1, sizeof(*reader));
	if (!reader) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	reader->stream = api_stream_start(request, 200, "text/event-stream", &events, reader);
	if (!reader->stream) {
		free(reader);
		return;
	}
	reader->page = page;
	reader->took = uv_now(page->options.loop);
	reader->next = page->readers;
	page->readers = reader;
	if (page->reader_count++) {
		tell(reader);
		return;
	}
	board_clear(page->status.board); /* a look may have ended after the last reader had left */
	page->status.due_ms = 0;
	uv_timer_start(&page->timer, on_timer, 0, PAGE_LOOK_MS);
}

/* -- open and close ---------------------------------------------------------------------------- */

static const struct api_route routes[] = {
    {"GET", "", "page", get_html, 0}, /* of "/" */
    {"GET", "/page.css", "page", get_css, 0},
    {"GET", "/page.js", "page", get_js, 0},
    {"GET", "/status.js", "page", get_status_js, 0},
    {"GET", "/events", "page", get_events, 0},
};

static void page_free(struct page *page)
{
	for (int i = 0; i < TOPICS; i++)
		board_free(page->boards[i]);
	free(page);
}

static int serve(struct page *page, struct error *error)
{
	const struct page_options *options = &page->options;
	const struct api_tcp tcp = {.address = options->address,
				    .ca = options->ca,
				    .certificate = options->certificate,
				    .key = options->key};

	page->table = (struct api_routes){
	    .routes = routes, .count = sizeof(routes) / sizeof(routes[0]), .context = page};
	return api_server_start(options->loop,
				&(struct api_config){.tcp = &tcp,
						     .tables = &page->table,
						     .table_count = 1,
						     .alone = true,
						     .log = options->said,
						     .context = options->context,
						     .connections_max = CONNECTIONS_MAX},
				&page->server, error);
}

int page_open(const struct page_options *options, struct page **out, struct error *error)
{
	struct page *page = calloc(1, sizeof(*page));
	int rc = page ? 0 : -ENOMEM;

	for (int i = 0; !rc && i < TOPICS; i++)
		rc = (page->boards[i] = board_new()) ? 0 : -ENOMEM;
	if (rc) {
		if (page)
			page_free(page);
		return error_set(error, rc, "out of memory");
	}
	page->options = *options;
	page->guard =
	    (struct guard){.token = options->token, .has_certificates = options->ca != NULL};
	page->state = (struct page_state){.board = page->boards[0],
					  .engine = options->engine,
					  .worker = options->worker,
					  .pin_dir = options->pin_dir,
					  .run_dir = options->run_dir,
					  .loop = options->loop};
	page->traffic = (struct traffic){.loop = options->loop,
					 .board = page->boards[1],
					 .pin_dir = options->pin_dir,
					 .run_dir = options->run_dir};
	page->status = (struct page_status){.loop = options->loop,
					    .board = page->boards[2],
					    .api = options->status_api,
					    .pin_dir = options->pin_dir,
					    .run_dir = options->run_dir};
	rc = serve(page, error);
	if (rc) {
		page_free(page);
		return rc;
	}
	uv_timer_init(options->loop, &page->timer);
	uv_idle_init(options->loop, &page->turn);
	page->timer.data = page->turn.data = page;
	*out = page;
	return 0;
}

static void part_closed(struct page *page)
{
	void (*closed)(void *) = page->closed;
	void *context = page->closed_context;

	if (--page->closing_parts)
		return;
	assert(!page->readers);
	traffic_forget(&page->traffic);
	page_free(page);
	closed(context);
}

static void on_handle_closed(uv_handle_t *handle)
{
	part_closed(handle->data);
}

static void on_traffic_rested(struct traffic *traffic)
{
	part_closed((struct page *)((char *)traffic - offsetof(struct page, traffic)));
}

static void on_status_rested(struct page_status *status)
{
	part_closed((struct page *)((char *)status - offsetof(struct page, status)));
}

static void on_stopped(void *context)
{
	part_closed(context);
}

void page_close(struct page *page, void (*closed)(void *context), void *context)
{
	page->closed = closed;
	page->closed_context = context;
	page->closing_parts = HANDLES + 1U + page->traffic.busy + page->status.busy;
	page->status.rested = on_status_rested;
	if (page->traffic.busy)
		page->traffic.rested = on_traffic_rested;
	api_server_stop(page->server, on_stopped, page); /* readers hear that they are gone */
	uv_close((uv_handle_t *)&page->timer, on_handle_closed);
	uv_close((uv_handle_t *)&page->turn, on_handle_closed);
}
