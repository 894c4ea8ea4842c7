// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/record.h"

#include <errno.h>
#include <string.h>
#include <time.h>
#include <zlib.h>

#include "agent/engine/balancer/balancer.h"
#include "agent/engine/balancer/facts.h"
#include "agent/static/difference.h"
#include "control/api/printable.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/store/message.h"
#include "lbtables/array.h"

enum { UNPACKED_BYTES_MAX = 64 << 20 };

/* The facts of what a transaction touches, by service. */
struct sides {
	json_t *before, *after;
	char command[HISTORY_LINE_BYTES_MAX]; /* as a user of Docker would have typed it */
};

static int take_event(struct sides *sides, const struct store_event *event)
{
	const Fl__Service *service = event->after ?: event->before;
	const Fl__Cluster *was = event->before, *is = event->after;
	const char *verb = event->before ? "update" : "create";
	int err = 0;

	if (event->table == STORE_SERVICE) {
		snprintf(sides->command, sizeof(sides->command), "service %s %s", event->after ? verb : "rm", service->spec->name);
		err |= json_object_set_new(sides->before, service->spec->name, facts_of_service(event->before));
		err |= json_object_set_new(sides->after, service->spec->name, facts_of_service(event->after));
	} else if (event->table == STORE_CLUSTER && was && is) {
		snprintf(sides->command, sizeof(sides->command), "swarm update");
		err |= json_object_set_new(sides->before, FACTS_SETTINGS, facts_of_settings(was->spec));
		err |= json_object_set_new(sides->after, FACTS_SETTINGS, facts_of_settings(is->spec));
	}
	return err ? -ENOMEM : 0;
}

static int try_out(const struct store_view *view, const struct transaction *transaction, struct sides *sides)
{
	struct store *store = store_fork(view);
	struct store_result result = {0};
	size_t size;
	const void *bytes = transaction_bytes(transaction, &size);
	int err = store ? store_apply(store, store_view_index(view) + 1, bytes, size, &result) : -ENOMEM;

	for (size_t i = 0; !err && i < result.event_count; i++)
		err = take_event(sides, &result.events[i]);
	store_result_clear(&result);
	store_free(store);
	return err;
}

static json_t *undo_of(const struct sides *sides)
{
	AUTO_JSON json_t *all = json_object();
	const char *name;
	json_t *before;

	json_object_foreach (sides->before, name, before) {
		AUTO_JSON json_t *undo = facts_undo(before, json_object_get(sides->after, name));
		const bool differs = !json_is_object(undo) || json_object_size(undo);

		if (differs && json_object_set(all, name, undo))
			return NULL;
	}
	return steal_ptr(&all);
}

static json_t *file_of(json_t *side)
{
	json_t *file = facts_settings(json_object_get(side, FACTS_SETTINGS)), *facts;
	const char *name;

	json_object_foreach (side, name, facts)
		if (json_object_get(facts, FACT_SERVICE))
			json_array_append_new(json_object_get(file, "services"), facts_entry(name, facts, true));
	return file;
}

/* It cuts between characters of UTF-8. */
static void copy_line(const char *line, char to[HISTORY_LINE_BYTES_MAX])
{
	size_t length = HISTORY_LINE_BYTES_MAX - sizeof("...");

	if (strlen(line) < HISTORY_LINE_BYTES_MAX) {
		memcpy(to, line, strlen(line) + 1);
		return;
	}
	while (length && (line[length] & 0xc0) == 0x80)
		length--;
	memcpy(to, line, length);
	memcpy(to + length, "...", sizeof("..."));
}

/* A command has its caller's words. */
static void copy_printable(const char *text, char to[HISTORY_LINE_BYTES_MAX])
{
	copy_line(text, to);
	api_make_printable(to);
}

/* One that is too large stays out, and no rollback then goes past its change. record->undo.data is for free(). */
static int pack_undo(const json_t *undo, Fl__HistoryRecord *record)
{
	AUTO_FREE char *text = json_dumps(undo, JSON_COMPACT);
	const size_t size = text ? strlen(text) : 0;
	uLongf packed_size = compressBound(size);
	AUTO_FREE uint8_t *packed = malloc(packed_size);

	if (!text || !packed || compress2(packed, &packed_size, (const Bytef *)text, size, Z_BEST_SPEED) != Z_OK)
		return -ENOMEM;
	if (packed_size > HISTORY_UNDO_BYTES_MAX || size > UNPACKED_BYTES_MAX)
		return 0;
	record->has_undo = record->has_undo_size = true;
	record->undo = (ProtobufCBinaryData){packed_size, steal_ptr(&packed)};
	record->undo_size = (uint32_t)size;
	return 0;
}

json_t *record_undo(const Fl__HistoryRecord *record)
{
	uLongf size = record->undo_size;
	AUTO_FREE char *text = size <= UNPACKED_BYTES_MAX ? malloc(size + 1) : NULL;

	if (!text || uncompress((Bytef *)text, &size, record->undo.data, record->undo.len) != Z_OK)
		return NULL;
	return json_loadb(text, size, 0, NULL);
}

static int make_record(const struct sides *sides, const json_t *undo, const struct record_origin *origin,
		       struct history_draft *draft)
{
	AUTO_JSON json_t *was = file_of(sides->before), *is = file_of(sides->after), *lines = mesh_difference(was, is);
	char texts[HISTORY_LINES_MAX][HISTORY_LINE_BYTES_MAX], *kept[HISTORY_LINES_MAX];
	char caller[HISTORY_LINE_BYTES_MAX], command[HISTORY_LINE_BYTES_MAX];
	Fl__HistoryRecord record = FL__HISTORY_RECORD__INIT;
	void *block;

	copy_printable(origin->caller, caller);
	copy_printable(origin->command ?: sides->command, command);
	record.caller = caller;
	record.command = command;
	record.has_kind = record.has_undoes = record.has_omitted_lines = true;
	record.kind = origin->kind;
	record.undoes = origin->undoes;
	record.lines = kept;
	for (size_t i = 0; i < json_array_size(lines) && i < HISTORY_LINES_MAX; i++) {
		copy_line(json_string_value(json_array_get(lines, i)), texts[i]);
		kept[record.n_lines++] = texts[i];
	}
	record.omitted_lines = json_array_size(lines) - record.n_lines;
	if (origin->kind != FL__HISTORY_RECORD__KIND__SERVERS && pack_undo(undo, &record))
		return -ENOMEM;
	block = malloc(message_block_size(&record.base));
	if (block)
		draft->record = (Fl__HistoryRecord *)message_block_copy(&record.base, block);
	free(record.undo.data);
	return block ? 0 : -ENOMEM;
}

/* An undo that finds nothing to do is recorded too, so that the next one goes further back. */
int record_describe(const struct store_view *view, const struct transaction *transaction, const struct record_origin *origin,
		    struct history_draft *draft)
{
	AUTO_JSON json_t *before = json_object(), *after = json_object(), *undo = NULL;
	struct sides sides = {.before = before, .after = after};

	if (try_out(view, transaction, &sides))
		return -ENOMEM;
	undo = undo_of(&sides);
	if (!undo)
		return -ENOMEM;
	if (!json_object_size(undo) && !origin->undoes)
		return 0;
	return make_record(&sides, undo, origin, draft);
}

int balancer_describe_change(const struct store_view *view, const struct transaction *transaction, const char *caller,
			     struct history_draft *draft)
{
	const struct record_origin origin = {.caller = caller, .kind = FL__HISTORY_RECORD__KIND__CONFIGURATION};

	return record_describe(view, transaction, &origin, draft);
}

int record_mark(struct history_draft *draft, uint64_t mark)
{
	size_t at = 0;

	while (at < draft->mark_count && draft->marks[at] < mark)
		at++;
	if (at < draft->mark_count && draft->marks[at] == mark)
		return 0;
	if (!ARRAY_ROOM(draft->marks, draft->mark_count))
		return -ENOMEM;
	memmove(draft->marks + at + 1, draft->marks + at, (draft->mark_count - at) * sizeof(mark));
	draft->marks[at] = mark;
	draft->mark_count++;
	return 0;
}

static const char *kind_name(Fl__HistoryRecord__Kind kind)
{
	if (kind == FL__HISTORY_RECORD__KIND__SERVERS)
		return "servers";
	return kind == FL__HISTORY_RECORD__KIND__UNDO ? "undo" : "configuration";
}

static json_t *show(const Fl__Volume *object, const Fl__HistoryHead *head)
{
	const Fl__HistoryRecord *record = object->record;
	const time_t seconds = object->created_at / 1000000000;
	json_t *lines = json_array();
	char time[32] = "";
	struct tm parts;

	if (gmtime_r(&seconds, &parts))
		strftime(time, sizeof(time), "%Y-%m-%dT%H:%M:%SZ", &parts);
	for (size_t i = 0; i < record->n_lines; i++)
		json_array_append_new(lines, json_string(record->lines[i]));
	return json_pack("{sI ss ss ss ss so* sb so sI}", "number", (json_int_t)record->number, "time", time, "caller",
			 record->caller ?: "", "command", record->command ?: "", "kind", kind_name(record->kind), "undoes",
			 record->undoes ? json_integer((json_int_t)record->undoes) : NULL, "reachable",
			 record->number >= head->earliest, "changes", lines, "omitted", (json_int_t)record->omitted_lines);
}

json_t *record_list(const struct store_view *view, bool all)
{
	const struct history history = history_of(view);
	json_t *list = json_array();

	for (size_t i = 0; i < history.count; i++)
		if (all || history.head->last - history.at[i]->record->number < HISTORY_LISTED)
			json_array_append_new(list, show(history.at[i], history.head));
	return list;
}
