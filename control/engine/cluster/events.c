/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * GET /events: what is kept since a time, then what happens until another. Both come out of the
 * hub, as fast as the client takes them.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/api/media_type.h"
#include "control/api/stream.h"
#include "control/base/clock.h"
#include "control/base/moment.h"
#include "control/base/nanoseconds.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"

enum { IMAGE_NAME_SIZE = 512 };

struct follower {
	uv_timer_t end; /* the first, for a cast */
	struct api_stream *stream;
	struct api_filters *filters;
	const struct event_hub *events;
	struct event_listener *listener;
	uint64_t next; /* event that it has not been sent yet */
	int64_t since, until;
	bool has_since, has_until;
	bool is_late; /* `until` has passed: what is kept is all that it gets */
	bool waits;   /* for the client to take what it was sent */
	bool over;
};

static void on_closed(uv_handle_t *handle)
{
	free(handle);
}

static void finish(struct follower *follower, bool broken)
{
	if (follower->over)
		return;
	follower->over = true;
	event_hub_unlisten(follower->listener);
	api_stream_end(follower->stream, broken);
	api_filters_free(follower->filters);
	uv_close((uv_handle_t *)&follower->end, on_closed);
}

static const char *text_at(const json_t *json, const char *key)
{
	const char *text = json_string_value(json_object_get(json, key));

	return text ? text : "";
}

/* "health_status" stands for "health_status: healthy" as well. */
static bool action_fits(const struct api_filters *filters, const char *action)
{
	const char *term;

	for (size_t i = 0; (term = api_filters_term(filters, "event", i)); i++) {
		const size_t size = strlen(term);

		if (strncmp(term, action, size) == 0 && (!action[size] || action[size] == ':'))
			return true;
	}
	return api_filters_count(filters, "event") == 0;
}

static const char *attribute(const void *object, const char *key, size_t key_size)
{
	const char *name;
	json_t *value;

	json_object_foreach ((json_t *)(uintptr_t)object, name, value)
		if (strlen(name) == key_size && memcmp(name, key, key_size) == 0)
			return json_string_value(value);
	return NULL;
}

/* `image=web` stands for web:1 as well. */
static bool image_fits(const struct api_filters *filters, const char *name)
{
	const char *slash = strrchr(name, '/'), *colon = strchr(slash ? slash : name, ':');
	char plain[IMAGE_NAME_SIZE];

	snprintf(plain, sizeof(plain), "%.*s", colon ? (int)(colon - name) : INT_MAX, name);
	return api_filters_equal(filters, "image", name) ||
	       api_filters_equal(filters, "image", plain);
}

/* The filter of a kind of things, `container=web`: by name or the beginning of an id. */
static bool thing_fits(const struct api_filters *filters, const char *kind, const json_t *event)
{
	const json_t *actor = json_object_get(event, "Actor");
	const json_t *attributes = json_object_get(actor, "Attributes");
	const bool is_its = strcmp(text_at(event, "Type"), kind) == 0;

	if (api_filters_count(filters, kind) == 0)
		return true;
	if (strcmp(kind, "image") == 0 && !is_its)
		return image_fits(filters, text_at(attributes, "image"));
	return is_its && (api_filters_prefix(filters, kind, text_at(actor, "ID")) ||
			  api_filters_prefix(filters, kind, text_at(attributes, "name")));
}

static const char *const things[] = {"config", "container", "daemon",  "image",  "network", "node",
				     "plugin", "secret",    "service", "volume", NULL};

static bool event_fits(const struct api_filters *filters, const json_t *event)
{
	const json_t *attributes = json_object_get(json_object_get(event, "Actor"), "Attributes");

	for (size_t i = 0; things[i]; i++)
		if (!thing_fits(filters, things[i], event))
			return false;
	return action_fits(filters, text_at(event, "Action")) &&
	       api_filters_equal(filters, "type", text_at(event, "Type")) &&
	       api_filters_equal(filters, "scope", text_at(event, "scope")) &&
	       api_filters_labels(filters, "label", attribute, attributes);
}

static bool is_wanted(const struct follower *follower, const json_t *event, int64_t time_ns)
{
	return time_ns >= follower->since && (!follower->has_until || time_ns <= follower->until) &&
	       event_fits(follower->filters, event);
}

/* As many as the client takes. */
static void send_events(struct follower *follower)
{
	while (!follower->over && follower->next < event_hub_next(follower->events)) {
		int64_t time_ns;
		const json_t *event = event_hub_at(follower->events, follower->next, &time_ns);
		int rc = 0;

		/* Who does not read is told by the end that something is missing. */
		if (!event)
			rc = -ENOENT;
		else if (follower->waits)
			return;
		else if (is_wanted(follower, event, time_ns))
			rc = api_stream_json(follower->stream, event);
		follower->waits = rc == -ENOBUFS;
		if (follower->waits)
			return;
		if (rc)
			finish(follower, true);
		follower->next++;
	}
	if (follower->is_late)
		finish(follower, false);
}

static void on_event(void *context, const json_t *event, int64_t time_ns)
{
	(void)event;
	(void)time_ns;
	send_events(context);
}

static void on_drain(void *argument)
{
	struct follower *follower = argument;

	follower->waits = false;
	send_events(follower);
}

static void on_gone(void *argument)
{
	finish(argument, false);
}

static void on_until(uv_timer_t *timer)
{
	struct follower *follower = (struct follower *)timer;

	follower->is_late = true;
	send_events(follower);
}

/* The stream has begun. */
static void follow(struct engine *engine, struct follower *follower)
{
	const int64_t left = follower->until - clock_wall_ns();

	follower->events = engine->events;
	follower->next =
	    follower->has_since ? event_hub_oldest(engine->events) : event_hub_next(engine->events);
	follower->is_late = follower->has_until && left <= 0;
	follower->listener = event_hub_listen(engine->events, on_event, follower);
	if (!follower->listener) {
		finish(follower, true);
		return;
	}
	if (follower->has_until && left > 0)
		uv_timer_start(&follower->end, on_until, (uint64_t)(left / NS_PER_MS + 1), 0);
	send_events(follower);
}

/* 0 is a time as well. */
static bool has_time(const struct api_query *query, const char *name)
{
	const char *text = api_query_get(query, name);

	return text && *text;
}

static int read_times(struct api_request *request, struct follower *follower,
		      struct error *error)
{
	const struct api_query *query = api_request_query(request);
	const int64_t now = clock_wall_ns();

	if (moment_parse(api_query_get(query, "since"), now, &follower->since, error) ||
	    moment_parse(api_query_get(query, "until"), now, &follower->until, error))
		return error->code;
	follower->has_since = has_time(query, "since");
	follower->has_until = has_time(query, "until");
	if (follower->has_until && follower->since > follower->until)
		return error_set(error, -EINVAL,
				   "`since` time (%s) cannot be after `until` time (%s)",
				   api_query_get(query, "since"), api_query_get(query, "until"));
	return 0;
}

void events_follow(struct api_request *request, void *context)
{
	static const char *const accepted[] = {"config", "container", "daemon", "event",  "image",
					       "label",  "network",   "node",   "plugin", "scope",
					       "secret", "service",   "type",   "volume", NULL};
	static const char *const types[] = {MEDIA_JSON_LINES, MEDIA_JSON_SEQ, NULL};
	static const struct api_stream_events events = {.on_drain = on_drain, .on_gone = on_gone};
	struct engine *engine = context;
	struct error error = {0};
	struct follower *follower = calloc(1, sizeof(*follower));

	if (!follower) {
		call_fail(request, -ENOMEM);
		return;
	}
	if (read_times(request, follower, &error)) {
		api_reply_problem(request, &error);
		free(follower);
		return;
	}
	if (!lookup_filters(request, accepted, &follower->filters)) {
		free(follower);
		return;
	}
	follower->stream = api_stream_start(
	    request, 200,
	    media_type_choose(api_request_header(request, "Accept"), types, MEDIA_JSON), &events,
	    follower);
	if (!follower->stream) {
		api_filters_free(follower->filters);
		free(follower);
		return;
	}
	uv_timer_init(engine->loop, &follower->end);
	follow(engine, follower);
}
