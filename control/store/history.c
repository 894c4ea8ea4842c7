// SPDX-License-Identifier: BSD-2-Clause
#include "control/store/history.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "control/base/cleanup.h"
#include "control/base/id.h"

#define HEAD_ID "history"

void history_draft_clear(struct history_draft *draft)
{
	free(draft->record);
	free(draft->marks);
	for (size_t i = 0; i < draft->intent_count; i++)
		free(draft->intents[i]);
	free((void *)draft->intents);
	*draft = (struct history_draft){0};
}

int history_compare_marks(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

struct history history_of(const struct store_view *view)
{
	static const Fl__HistoryHead empty = FL__HISTORY_HEAD__INIT;
	struct history history = {.head = &empty};
	struct store_iterator objects;
	const Fl__Volume *object;

	store_iterate(view, STORE_VOLUME, &objects);
	while ((object = store_next(&objects))) {
		if (object->head && object->head->n_marks == object->head->n_marked_at)
			history.head = object->head;
		else if (object->record && history.count < HISTORY_KEPT_MAX)
			history.at[history.count++] = object;
		if (object->head && object->record) {
			history.intents = object->record->lines;
			history.intent_count = object->record->n_lines;
		}
	}
	return history;
}

static bool can_be_undone(const Fl__HistoryRecord *record)
{
	return record->kind != FL__HISTORY_RECORD__KIND__SERVERS;
}

/* The number of the newest change that a rollback could undo. 0: there is none. */
static uint64_t last_undoable(const struct history *history)
{
	for (size_t i = history->count; i--;)
		if (can_be_undone(history->at[i]->record))
			return history->at[i]->record->number;
	return 0;
}

/* Deletes what the added record pushes out, and raises head->earliest to match. */
static int make_room(const struct history *history, const Fl__HistoryRecord *added, Fl__HistoryHead *head,
		     struct transaction *transaction)
{
	size_t undoable = can_be_undone(added), bytes = added->undo.len;

	if (can_be_undone(added) && !added->has_undo)
		head->earliest = added->number;
	for (size_t i = history->count; i--;) {
		const Fl__HistoryRecord *record = history->at[i]->record;
		bool stays = added->number - record->number < HISTORY_LISTED;
		int err;

		if (can_be_undone(record)) {
			undoable++;
			bytes += record->undo.len;
			stays = undoable <= HISTORY_LISTED && bytes <= HISTORY_UNDOS_BYTES_MAX;
		}
		if (stays)
			continue;
		if (can_be_undone(record) && record->number > head->earliest)
			head->earliest = record->number;
		err = transaction_delete(transaction, STORE_VOLUME, history->at[i]->id, 0);
		if (err)
			return err;
	}
	return 0;
}

static int add_record(const struct history *history, Fl__HistoryRecord record, Fl__HistoryHead *head,
		      struct transaction *transaction)
{
	Fl__Volume object = FL__VOLUME__INIT;
	char id[ID_SIZE + 1];
	int err;

	head->last++;
	record.has_number = true;
	record.number = head->last;
	snprintf(id, sizeof(id), "change%019" PRIu64, record.number); /* the table's order is then theirs */
	object.id = id;
	object.record = &record;
	err = transaction_create(transaction, &object.base);
	if (err)
		return err;
	return make_room(history, &record, head, transaction);
}

static bool is_in_draft(const struct history_draft *draft, uint64_t mark)
{
	return draft->mark_count && bsearch(&mark, draft->marks, draft->mark_count, sizeof(mark), history_compare_marks);
}

/* A server may register again and again. That writes nothing, but once after each apply. */
static bool has_news(const struct history *history, const struct history_draft *draft)
{
	const uint64_t since = last_undoable(history);
	size_t known = 0;

	if (draft->record || (since && draft->intent_count))
		return true;
	for (size_t i = 0; i < history->head->n_marks; i++)
		if (history->head->marked_at[i] >= since && is_in_draft(draft, history->head->marks[i]))
			known++;
	return since && known < draft->mark_count;
}

/* head has room for the old marks and the new. A mark from before `earliest` has no change left to guard against. */
static void merge_marks(const Fl__HistoryHead *old, const struct history_draft *draft, Fl__HistoryHead *head)
{
	size_t count = 0, surplus;

	for (size_t i = 0; i < old->n_marks; i++) {
		if (old->marked_at[i] <= head->earliest || is_in_draft(draft, old->marks[i]))
			continue;
		head->marks[count] = old->marks[i];
		head->marked_at[count++] = old->marked_at[i];
	}
	for (size_t i = 0; i < draft->mark_count; i++) {
		head->marks[count] = draft->marks[i];
		head->marked_at[count++] = head->last;
	}
	surplus = count > HISTORY_MARKS_MAX ? count - HISTORY_MARKS_MAX : 0;
	head->marks += surplus;
	head->marked_at += surplus;
	head->n_marks = head->n_marked_at = count - surplus;
}

static int compare_keys(const void *a, const void *b)
{
	const char *x = *(char *const *)a, *y = *(char *const *)b;

	return strncmp(x, y, MIN(strcspn(x, "="), strcspn(y, "=")) + 1);
}

/* sorted: the draft's intents. An intent from before `earliest` has no rollback left to outlive. */
static bool is_outdated(const char *line, char *const *sorted, size_t count, const Fl__HistoryHead *head)
{
	const char *key = line + strcspn(line, " ");

	if (!*key || strtoull(line, NULL, 10) <= head->earliest)
		return true;
	key++;
	return bsearch((const void *)&key, (const void *)sorted, count, sizeof(char *), compare_keys);
}

/* list->lines has room for the old intents and the new. Returns the block with the new ones' texts for free(), or NULL. */
static char *merge_intents(const struct history *old, const struct history_draft *draft, const Fl__HistoryHead *head,
			   Fl__HistoryRecord *list)
{
	AUTO_FREE char **sorted = (char **)calloc(draft->intent_count + 1, sizeof(char *));
	size_t size = 1, used = 0;
	char *block;

	if (!sorted)
		return NULL;
	for (size_t i = 0; i < draft->intent_count; i++) {
		sorted[i] = draft->intents[i];
		size += sizeof("18446744073709551615 ") + strlen(sorted[i]);
	}
	qsort((void *)sorted, draft->intent_count, sizeof(char *), compare_keys);
	for (size_t i = 0; i < old->intent_count; i++)
		if (!is_outdated(old->intents[i], sorted, draft->intent_count, head))
			list->lines[list->n_lines++] = old->intents[i];
	block = malloc(size);
	for (size_t i = 0; block && i < draft->intent_count; i++) {
		list->lines[list->n_lines++] = block + used;
		used += (size_t)snprintf(block + used, size - used, "%" PRIu64 " %s", head->last, draft->intents[i]) + 1;
	}
	return block;
}

static void drop_oldest_intents(Fl__HistoryRecord *list)
{
	size_t bytes = 0;

	for (size_t i = 0; i < list->n_lines; i++)
		bytes += strlen(list->lines[i]);
	while (bytes > HISTORY_INTENTS_BYTES_MAX) {
		bytes -= strlen(*list->lines);
		list->lines++;
		list->n_lines--;
	}
}

static int write_head(const struct store_view *view, Fl__HistoryHead *head, Fl__HistoryRecord *intents,
		      struct transaction *transaction)
{
	const Fl__Volume *old = store_get(view, STORE_VOLUME, HEAD_ID);
	Fl__Volume object = FL__VOLUME__INIT;

	head->has_last = head->has_earliest = true;
	object.id = (char[]){HEAD_ID};
	object.head = head;
	object.record = intents;
	if (!old)
		return transaction_create(transaction, &object.base);
	object.version = old->version;
	return transaction_update(transaction, &object.base);
}

int history_append(const struct store_view *view, const struct history_draft *draft, struct transaction *transaction,
		   uint64_t *number)
{
	const struct history history = history_of(view);
	const size_t room = history.head->n_marks + draft->mark_count + 1;
	AUTO_FREE uint64_t *marks = calloc(room, sizeof(*marks)), *marked_at = calloc(room, sizeof(*marked_at));
	AUTO_FREE char **lines = (char **)calloc(history.intent_count + draft->intent_count + 1, sizeof(char *));
	AUTO_FREE char *texts = NULL;
	Fl__HistoryRecord intents = FL__HISTORY_RECORD__INIT;
	Fl__HistoryHead head = *history.head;
	int err = 0;

	if (!marks || !marked_at || !lines)
		return -ENOMEM;
	*number = draft->record ? head.last + 1 : 0;
	if (!has_news(&history, draft))
		return 0;
	if (draft->record)
		err = add_record(&history, *draft->record, &head, transaction);
	if (err)
		return err;
	head.marks = marks;
	head.marked_at = marked_at;
	merge_marks(history.head, draft, &head);
	intents.lines = lines;
	texts = merge_intents(&history, draft, &head, &intents);
	if (!texts)
		return -ENOMEM;
	drop_oldest_intents(&intents);
	return write_head(view, &head, &intents, transaction);
}
