// SPDX-License-Identifier: BSD-2-Clause
/*
 * A rollback takes the present facts (facts.h), and gives them the earlier values of each record that it undoes, newest first.
 * A fact that a registration or a drain has set since that record stays, and those commands are repeated on what returns
 * (intents.h). The result is written as an applied file is.
 */
#include <errno.h>
#include <inttypes.h>

#include "agent/engine/balancer/change.h"
#include "agent/engine/balancer/facts.h"
#include "agent/engine/balancer/intents.h"
#include "agent/engine/balancer/record.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

#define VERIFY_UNDO "undo of %" PRIu64 " by --verify"

enum { WARNINGS_MAX = 20 }; /* of one kind */

struct mark {
	uint64_t mark, at; /* in this order, for history_compare_marks */
};

struct rollback {
	struct change *change;
	struct history history;
	struct mark *marks; /* ascending */
	json_t *facts;      /* by service, of those that a record has touched */
	json_t *present;    /* the same before the rollback */
};

static int sort_marks(struct rollback *r)
{
	const Fl__HistoryHead *head = r->history.head;

	r->marks = calloc(head->n_marks + 1, sizeof(*r->marks));
	if (!r->marks)
		return -ENOMEM;
	for (size_t i = 0; i < head->n_marks; i++)
		r->marks[i] = (struct mark){head->marks[i], head->marked_at[i]};
	qsort(r->marks, head->n_marks, sizeof(*r->marks), history_compare_marks);
	return 0;
}

static bool is_set_since(const void *rollback, uint64_t number, const char *service, const char *fact)
{
	const struct rollback *r = rollback;
	uint64_t guards[2];
	const size_t count = facts_guards(service, fact, guards);

	for (size_t i = 0; i < count; i++) {
		const struct mark *found =
		    bsearch(&guards[i], r->marks, r->history.head->n_marks, sizeof(*r->marks), history_compare_marks);

		if (found && found->at >= number)
			return true;
	}
	return false;
}

/* NULL: no memory. */
static json_t *facts_of(const struct rollback *r, const char *service)
{
	const struct store_view *view = r->change->view;

	if (json_object_get(r->facts, service))
		return json_object_get(r->facts, service);
	if (strcmp(service, FACTS_SETTINGS) != 0)
		json_object_set_new(r->facts, service, facts_of_service(service_named(view, service)));
	else
		json_object_set_new(r->facts, service, facts_of_settings(store_cluster(view)->spec));
	if (json_object_set_new(r->present, service, json_copy(json_object_get(r->facts, service))))
		return NULL;
	return json_object_get(r->facts, service);
}

/* A service's registered servers stay when its creation is undone, because an older record may bring the service back. */
static void undo_service(const struct rollback *r, uint64_t number, const char *service, json_t *undo, json_t *facts)
{
	const char *fact;
	json_t *value;
	void *next;

	if (json_is_null(undo)) {
		json_object_foreach_safe (facts, next, fact, value)
			if (!is_set_since(r, number, service, fact))
				json_object_del(facts, fact);
		return;
	}
	json_object_foreach (undo, fact, value) {
		if (is_set_since(r, number, service, fact))
			continue;
		if (json_is_null(value))
			json_object_del(facts, fact);
		else
			json_object_set(facts, fact, value);
	}
}

static int undo_record(const struct rollback *r, const Fl__HistoryRecord *record)
{
	AUTO_JSON json_t *all = record_undo(record);
	const char *service;
	json_t *undo;

	if (!all)
		return -ENOMEM;
	json_object_foreach (all, service, undo) {
		json_t *facts = facts_of(r, service);

		if (!facts)
			return -ENOMEM;
		undo_service(r, record->number, service, undo, facts);
	}
	return 0;
}

/* The history knows no containers, so a rollback neither creates nor removes a service that has any. */
static bool concerns_tasks(const Fl__Service *service, const json_t *wanted)
{
	const bool exists = service && service_has_pool(service->spec);

	if (exists == (wanted != NULL))
		return false;
	if (service)
		return !exists || file_has_tasks(service->spec);
	return json_is_true(json_object_get(wanted, "tasks"));
}

static int want_service(struct change *c, const char *name, json_t *facts)
{
	const Fl__Service *service = service_named(c->view, name);
	json_t *wanted = json_object_get(facts, FACT_SERVICE);

	if (concerns_tasks(service, wanted))
		return json_array_append_new(
		    c->warnings, json_sprintf("service %s: left as it is, because it has containers; use `docker service`", name));
	if (!wanted)
		return service && service_has_pool(service->spec) ? json_object_set_new(c->removed, name, json_true()) : 0;
	if (json_array_append_new(json_object_get(c->file, "services"), facts_entry(name, facts, false)))
		return -ENOMEM;
	return json_object_set_new(
	    c->restored, name,
	    json_pack("{sO so}", "labels", json_object_get(wanted, "labels"), "overrides", facts_overrides(name, facts)));
}

static int write_facts(const struct rollback *r)
{
	struct change *c = r->change;
	const char *name;
	json_t *facts = facts_of(r, FACTS_SETTINGS);

	if (!facts)
		return -ENOMEM;
	c->file = facts_settings(facts);
	json_object_foreach (r->facts, name, facts)
		if (strcmp(name, FACTS_SETTINGS) != 0 && want_service(c, name, facts))
			return -ENOMEM;
	return change_write(c);
}

static void warn(struct change *c, const json_t *sentences, const char *others)
{
	const size_t count = json_array_size(sentences);

	for (size_t i = 0; i < count && i < WARNINGS_MAX; i++)
		json_array_append(c->warnings, json_array_get(sentences, i));
	if (count > WARNINGS_MAX)
		json_array_append_new(c->warnings, json_sprintf("%zu more %s", count - WARNINGS_MAX, others));
}

static void list_lost_registrations(const struct rollback *r, uint64_t since, const char *service, json_t *losses)
{
	json_t *facts = json_object_get(r->present, service), *value;
	const char *fact;

	json_object_foreach (facts, fact, value) {
		const char *server = facts_subject(fact, "server");

		if (!server || !is_set_since(r, since, service, fact))
			continue;
		json_array_append_new(
		    losses,
		    json_sprintf("service %s: `server add %s %s` is not carried over, because the rollback removes the service",
				 service, service, server));
	}
}

static int write_with_commands(const struct rollback *r, uint64_t since)
{
	const struct intents_scene scene = {&r->history, since, r->present, r->facts, is_set_since, r};
	AUTO_JSON json_t *losses = json_array();
	const char *service;
	json_t *value;
	int err = intents_repeat(&scene, losses);

	if (!err)
		err = write_facts(r);
	if (err)
		return err;
	json_object_foreach (r->change->removed, service, value)
		list_lost_registrations(r, since, service, losses);
	warn(r->change, losses, "commands are not carried over; see: fairlead history");
	return 0;
}

/* Undoes the records from `first` to `last`. An undo of an earlier change stays, unless the rollback returns to that time. */
static int roll_back(struct change *c, const struct history *history, uint64_t first, uint64_t last)
{
	AUTO_JSON json_t *facts = json_object(), *present = json_object();
	struct rollback r = {.change = c, .history = *history, .facts = facts, .present = present};
	int err = sort_marks(&r);

	for (size_t i = history->count; !err && i--;) {
		const Fl__HistoryRecord *record = history->at[i]->record;
		const bool is_earlier_undo = record->undoes && record->undoes < c->undoes;

		if (record->number >= first && record->number <= last && record->has_undo && !is_earlier_undo)
			err = undo_record(&r, record);
	}
	if (!err)
		err = write_with_commands(&r, first);
	free(r.marks);
	return err;
}

/* NULL: nothing has undone that change. */
static const Fl__HistoryRecord *find_undo(const struct history *history, uint64_t number)
{
	for (size_t i = 0; i < history->count; i++)
		if (history->at[i]->record->undoes == number)
			return history->at[i]->record;
	return NULL;
}

/* The newest apply or return within reach, or NULL. */
static const Fl__HistoryRecord *find_last_apply(const struct history *history, bool only_in_force)
{
	for (size_t i = history->count; i--;) {
		const Fl__HistoryRecord *record = history->at[i]->record;

		if (record->number <= history->head->earliest || record->kind != FL__HISTORY_RECORD__KIND__CONFIGURATION)
			continue;
		if (!only_in_force || !find_undo(history, record->number))
			return record;
	}
	return NULL;
}

static bool is_undone_by_verify(const struct history *history, uint64_t number)
{
	const Fl__HistoryRecord *undo = find_undo(history, number);
	char command[HISTORY_LINE_BYTES_MAX];

	snprintf(command, sizeof(command), VERIFY_UNDO, number);
	return undo && !strcmp(undo->command ?: "", command);
}

/* Whoever names no change may not know which one is next. */
static void warn_of_removals(struct change *c)
{
	AUTO_JSON json_t *sentences = json_array();
	const char *service;
	json_t *value;

	json_object_foreach (c->removed, service, value)
		json_array_append_new(sentences, json_sprintf("the rollback removes service %s, which change %" PRIu64
							      " has created; to bring it back: fairlead rollback %" PRIu64,
							      service, c->undoes, c->follows));
	warn(c, sentences, "services are removed");
}

static const Fl__HistoryRecord *newest_record(const struct history *history)
{
	return history->at[history->count - 1]->record;
}

static bool leaves_fewer_services(const struct change *c)
{
	size_t returning = 0;
	const char *name;
	json_t *value;

	json_object_foreach (c->restored, name, value)
		returning += !service_named(c->view, name);
	return json_object_size(c->removed) > returning;
}

/* The caller may mean that command, and would lose services instead. */
static int refuse_after_command(struct change *c, const Fl__HistoryRecord *command)
{
	return error_set(&c->error, -EALREADY,
			 "a rollback does not undo change %" PRIu64 " (%.100s), so type the opposite command; "
			 "undoing the last apply would remove service %s, and needs: fairlead rollback %" PRIu64,
			 command->number, command->command ?: "", json_object_iter_key(json_object_iter(c->removed)),
			 c->undoes - 1);
}

/* After a failed `apply --verify` the caller means that apply, and not the good one before it. */
int change_undo_last(struct change *c)
{
	const struct history history = history_of(c->view);
	const Fl__HistoryRecord *newest = find_last_apply(&history, false), *in_force = find_last_apply(&history, true);
	int err;

	if (!in_force)
		return error_set(&c->error, -ENOENT, "the history has no apply left to undo; see: fairlead history --all");
	if (is_undone_by_verify(&history, newest->number))
		return error_set(&c->error, -EALREADY,
				 "change %" PRIu64 " is already undone; to go further back: fairlead rollback %" PRIu64,
				 newest->number, in_force->number - 1);
	c->undoes = in_force->number;
	change_name(c, "rollback of %" PRIu64, c->undoes);
	err = roll_back(c, &history, c->undoes, UINT64_MAX);
	if (err)
		return err;
	if (newest_record(&history)->kind == FL__HISTORY_RECORD__KIND__SERVERS && leaves_fewer_services(c))
		return refuse_after_command(c, newest_record(&history));
	warn_of_removals(c);
	return 0;
}

/* Tells why a return has changed nothing. */
static void warn_of_commands(struct change *c, const struct history *history)
{
	AUTO_JSON json_t *sentences = json_array();

	for (size_t i = 0; i < history->count; i++) {
		const Fl__HistoryRecord *record = history->at[i]->record;

		if (record->number > c->target && record->kind == FL__HISTORY_RECORD__KIND__SERVERS)
			json_array_append_new(sentences, json_sprintf("a rollback does not undo change %" PRIu64
								      " (%s), so type the opposite command",
								      record->number, record->command ?: ""));
	}
	warn(c, sentences, "commands stay; see: fairlead history");
}

int change_return(struct change *c)
{
	const struct history history = history_of(c->view);
	int err;

	if (c->target > history.head->last)
		return error_set(&c->error, -ENOENT,
				 "there is no change %" PRIu64 "; the last is %" PRIu64 "; see: fairlead history", c->target,
				 history.head->last);
	if (c->target < history.head->earliest)
		return error_set(&c->error, -ENOENT,
				 "change %" PRIu64 " is out of reach; the earliest to return to is %" PRIu64
				 "; see: fairlead history --all",
				 c->target, history.head->earliest);
	change_name(c, "rollback to %" PRIu64, c->target);
	err = roll_back(c, &history, c->target + 1, UINT64_MAX);
	if (!err && !json_array_size(c->lines))
		warn_of_commands(c, &history);
	return err;
}

static bool shares_services(json_t *undo, const Fl__HistoryRecord *record)
{
	AUTO_JSON json_t *other = record_undo(record);
	const char *service;
	json_t *value;

	json_object_foreach (undo, service, value)
		if (!other || json_object_get(other, service))
			return true;
	return false;
}

int change_check_in_force(const struct change *c, uint64_t number, struct error *error)
{
	const struct history history = history_of(c->view);
	const uint64_t since = number ?: c->follows;
	const Fl__HistoryRecord *own = NULL;
	AUTO_JSON json_t *services = NULL;

	for (size_t i = 0; i < history.count; i++) {
		const Fl__HistoryRecord *record = history.at[i]->record;

		if (record->number == number)
			own = record;
		if (record->number <= since || record->kind == FL__HISTORY_RECORD__KIND__SERVERS)
			continue;
		if (!services)
			services = own && own->has_undo ? record_undo(own) : json_incref(c->judged);
		if (shares_services(services, record))
			return error_set(error, -EBUSY,
					 "change %" PRIu64 " (%s, by %s) has set the same services since; see: fairlead history",
					 record->number, record->command, record->caller);
	}
	return 0;
}

int change_take_back(struct change *c)
{
	const struct history history = history_of(c->view);

	if (c->target <= history.head->earliest)
		return error_set(&c->error, -ENOENT, "the history does not have what it replaced; apply the earlier file");
	if (change_check_in_force(c, c->target, &c->error))
		return c->error.code;
	c->undoes = c->target;
	change_name(c, VERIFY_UNDO, c->undoes);
	return roll_back(c, &history, c->target, c->target);
}
