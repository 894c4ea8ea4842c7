// SPDX-License-Identifier: BSD-2-Clause
/*
 * A rollback takes the present facts (facts.h), and gives them the earlier values of each record that it undoes, newest first.
 * A fact that a registration or a drain has set since that record stays. The result is written as an applied file is.
 */
#include <errno.h>
#include <inttypes.h>

#include "agent/engine/balancer/change.h"
#include "agent/engine/balancer/facts.h"
#include "agent/engine/balancer/record.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

struct mark {
	uint64_t mark, at; /* in this order, for history_compare_marks */
};

struct rollback {
	struct change *change;
	struct history history;
	struct mark *marks; /* ascending */
	json_t *facts;      /* by service, of those that a record has touched */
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

static bool is_set_since(const struct rollback *r, uint64_t number, const char *service, const char *fact)
{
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

/* Undoes the records from `first` to `last`. An undo of an earlier change stays, unless the rollback returns to that time. */
static int roll_back(struct change *c, const struct history *history, uint64_t first, uint64_t last)
{
	AUTO_JSON json_t *facts = json_object();
	struct rollback r = {.change = c, .history = *history, .facts = facts};
	int err = sort_marks(&r);

	for (size_t i = history->count; !err && i--;) {
		const Fl__HistoryRecord *record = history->at[i]->record;
		const bool is_earlier_undo = record->undoes && record->undoes < c->undoes;

		if (record->number >= first && record->number <= last && record->has_undo && !is_earlier_undo)
			err = undo_record(&r, record);
	}
	free(steal_ptr(&r.marks));
	return err ?: write_facts(&r);
}

static bool is_undone(const struct history *history, uint64_t number)
{
	for (size_t i = 0; i < history->count; i++)
		if (history->at[i]->record->undoes == number)
			return true;
	return false;
}

static bool is_in_force(const struct history *history, const Fl__HistoryRecord *record)
{
	return record->kind == FL__HISTORY_RECORD__KIND__CONFIGURATION && !is_undone(history, record->number);
}

int change_undo_last(struct change *c)
{
	const struct history history = history_of(c->view);

	for (size_t i = history.count; i--;) {
		const Fl__HistoryRecord *record = history.at[i]->record;

		if (record->number <= history.head->earliest || !is_in_force(&history, record))
			continue;
		c->undoes = record->number;
		change_name(c, "rollback of %" PRIu64, c->undoes);
		return roll_back(c, &history, c->undoes, UINT64_MAX);
	}
	return error_set(&c->error, -ENOENT, "the history has no apply left to undo; see: fairlead history --all");
}

int change_return(struct change *c)
{
	const struct history history = history_of(c->view);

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
	return roll_back(c, &history, c->target + 1, UINT64_MAX);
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

int change_take_back(struct change *c)
{
	const struct history history = history_of(c->view);
	AUTO_JSON json_t *own = NULL;

	if (c->target <= history.head->earliest)
		return error_set(&c->error, -ENOENT, "the history does not have what it replaced; apply the earlier file");
	for (size_t i = 0; i < history.count; i++) {
		const Fl__HistoryRecord *record = history.at[i]->record;

		if (record->number == c->target)
			own = record_undo(record);
		else if (own && record->has_undo && shares_services(own, record))
			return error_set(&c->error, -EBUSY,
					 "change %" PRIu64 " by %s has set the same services since; see: fairlead history",
					 record->number, record->caller);
	}
	c->undoes = c->target;
	change_name(c, "undo of %" PRIu64 " by --verify", c->undoes);
	return roll_back(c, &history, c->target, c->target);
}
