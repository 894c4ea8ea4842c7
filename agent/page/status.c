// SPDX-License-Identifier: BSD-2-Clause
#include "agent/page/status.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "agent/status/rates.h"
#include "agent/status/summary.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/rules/ring.h"

enum {
	LOOK_MS = 900, /* the page's timer rounds it up to a second */
	REST_FACTOR = 3,
	PROBLEMS_MAX = 24, /* which fit one value of a board */
};

static void put(json_t *parts, const char *key, const json_t *value)
{
	AUTO_FREE char *text = json_dumps(value, JSON_COMPACT | RATES_PRECISION);

	if (text)
		json_object_set_new(parts, key, json_string_nocheck(text));
}

/* A name may be too long for a key, or have any character. */
static void put_named(json_t *parts, const char *kind, const char *name, const char *within, const json_t *value)
{
	char key[BOARD_KEY_SIZE];

	snprintf(key, sizeof(key), "%s/%" PRIx64 "-%" PRIx64, kind, (uint64_t)ring_name(name, strlen(name)),
		 (uint64_t)ring_name(within, strlen(within)));
	put(parts, key, value);
}

static void put_service(json_t *parts, json_t *service)
{
	const char *name = json_text(service, "name") ?: "";
	json_t *server;
	size_t i;

	json_array_foreach (json_object_get(service, "servers"), i, server) {
		json_object_set(server, "service", json_object_get(service, "name"));
		put_named(parts, "server", json_text(server, "server") ?: "", name, server);
	}
	json_object_del(service, "servers");
	put_named(parts, "service", name, "", service);
}

static void split(json_t *status, json_t *parts)
{
	json_t *problems = json_object_get(status, "problems"), *history = json_object_get(status, "history"), *row;
	const size_t problem_count = json_array_size(problems);
	size_t i;

	json_array_foreach (json_object_get(status, "services"), i, row)
		put_service(parts, row);
	json_array_foreach (json_object_get(status, "nodes"), i, row)
		put_named(parts, "node", json_text(row, "name") ?: "", json_text(row, "address") ?: "", row);
	json_object_set(history, "time", json_object_get(status, "time"));
	json_object_set(history, "complete", json_object_get(status, "complete"));
	put(parts, "history", history);
	while (json_array_size(problems) > PROBLEMS_MAX)
		json_array_remove(problems, json_array_size(problems) - 1);
	json_object_set_new(status, "more_problems", json_integer((json_int_t)(problem_count - json_array_size(problems))));
	json_object_del(status, "services");
	json_object_del(status, "nodes");
	json_object_del(status, "addresses");
	json_object_del(status, "history");
	put(parts, "status", status);
}

static void prepare(uv_work_t *work)
{
	struct page_status *s = work->data;
	AUTO_JSON json_t *status = NULL;
	struct error error;

	if (s->api)
		status = json_loads(s->text ?: "", 0, NULL);
	else
		status = status_of_node(s->pin_dir, s->run_dir, "static", NULL, STATUS_DETAILED, &error);
	s->parts = json_object();
	if (status)
		split(status, s->parts);
}

static void on_prepared(uv_work_t *work, int result)
{
	struct page_status *s = work->data;
	const char *key;
	json_t *text;

	(void)result;
	board_begin(s->board);
	json_object_foreach (s->parts, key, text)
		board_write(s->board, key, 0, 0, json_string_value(text));
	board_end(s->board);
	json_decref(steal_ptr(&s->parts));
	free(steal_ptr(&s->text));
	s->due_ms = s->began_ms + MAX(LOOK_MS, REST_FACTOR * (uv_now(s->loop) - s->began_ms));
	s->busy = false;
	if (s->rested)
		s->rested(s);
}

static void on_gathered(void *context, const char *text)
{
	struct page_status *s = context;

	s->text = text ? strdup(text) : NULL;
	s->work.data = s;
	uv_queue_work(s->loop, &s->work, prepare, on_prepared);
}

void page_status_look(struct page_status *s)
{
	if (s->busy || uv_now(s->loop) < s->due_ms)
		return;
	s->busy = true;
	s->began_ms = uv_now(s->loop);
	if (!s->api)
		on_gathered(s, NULL);
	else if (status_api_gather(s->api, STATUS_DETAILED, on_gathered, s))
		s->busy = false;
}
