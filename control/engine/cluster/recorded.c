// SPDX-License-Identifier: BSD-2-Clause
#include "control/engine/cluster/recorded.h"

#include <errno.h>

#include "control/base/cleanup.h"
#include "control/base/clock.h"

enum { RACES_MAX = 1000 };

struct recorded {
	struct engine *engine;
	struct transaction *change;
	struct transaction *whole; /* the last proposal, if it has the record; else NULL */
	struct history_draft draft;
	uint64_t number;
	unsigned int races;
	bool is_full;   /* the change fills its transaction, so the record follows in another */
	bool is_stored; /* that change */
	recorded_done *done;
	void *context;
};

static void finish(struct recorded *r, int err, uint8_t outcome)
{
	const uint64_t number = err || outcome != STORE_DONE ? 0 : r->number;

	if (r->is_stored) {
		err = 0;
		outcome = STORE_DONE;
	}
	r->done(r->context, &(struct manager_outcome){.err = err, .count = !err, .outcomes = &outcome}, number);
	transaction_free(r->change);
	transaction_free(r->whole);
	history_draft_clear(&r->draft);
	free(r);
}

static void attempt(struct recorded *r);

static void take_outcome(struct recorded *r, const struct manager_outcome *outcome)
{
	size_t failed = 0;

	while (failed < outcome->count && (outcome->outcomes[failed] == STORE_DONE || outcome->outcomes[failed] == STORE_ABANDONED))
		failed++;
	if (outcome->err || !outcome->count) {
		finish(r, outcome->err, STORE_INVALID);
	} else if (failed < outcome->count) {
		const bool has_lost_race = r->is_stored || failed >= transaction_count(r->change);

		r->races++;
		if (has_lost_race && r->races < RACES_MAX)
			attempt(r);
		else
			finish(r, 0, has_lost_race ? STORE_OUT_OF_SEQUENCE : outcome->outcomes[failed]);
	} else if (r->is_full && !r->is_stored) {
		r->is_stored = true;
		attempt(r);
	} else {
		finish(r, 0, STORE_DONE);
	}
}

/* NULL: no change has that number yet, or later ones have pushed it out. */
static const Fl__Volume *find_record(const struct history *history, uint64_t number)
{
	for (size_t i = 0; i < history->count; i++)
		if (history->at[i]->record->number == number)
			return history->at[i];
	return NULL;
}

/* A conflict may be one with the first copy. The record's time tells that from another change with the same number. */
static void on_repeated(void *context, const struct manager_outcome *outcome)
{
	struct recorded *r = context;
	struct history history;
	const Fl__Volume *record;

	if (outcome->err || !r->engine->manager) {
		finish(r, -ETIMEDOUT, STORE_INVALID);
		return;
	}
	history = history_of(manager_view(r->engine->manager));
	record = find_record(&history, r->number);
	if (record && record->created_at == transaction_time(r->whole))
		finish(r, 0, STORE_DONE);
	else if (record || history.head->last < r->number)
		take_outcome(r, outcome);
	else
		finish(r, -ETIMEDOUT, STORE_INVALID);
}

/* Both copies create the same record, so the store takes at most one. */
static void on_proposed(void *context, const struct manager_outcome *outcome)
{
	struct recorded *r = context;

	if (outcome->err == -ETIMEDOUT && r->whole && r->engine->manager)
		manager_propose(r->engine->manager, r->whole, on_repeated, r);
	else
		take_outcome(r, outcome);
}

static void attempt(struct recorded *r)
{
	struct manager *manager = r->engine->manager;
	struct transaction *whole = r->is_stored ? transaction_new(clock_wall_ns(), true) : transaction_copy(r->change);
	int err = manager ? -ENOMEM : -ESHUTDOWN;

	transaction_free(steal_ptr(&r->whole));
	if (manager && whole)
		err = history_append(manager_view(manager), &r->draft, whole, &r->number);
	if (err == -ENOSPC && !r->is_stored) {
		r->is_full = true;
		manager_propose(manager, r->change, on_proposed, r);
	} else if (err || !transaction_count(whole)) {
		finish(r, err, STORE_DONE);
	} else {
		manager_propose(manager, whole, on_proposed, r);
		if (r->number)
			r->whole = steal_ptr(&whole);
	}
	transaction_free(whole);
}

void recorded_propose(struct engine *engine, const struct transaction *transaction, struct history_draft *draft,
		      recorded_done *done, void *context)
{
	struct recorded *r = malloc(sizeof(*r));

	if (!r) {
		history_draft_clear(draft);
		done(context, &(struct manager_outcome){.err = -ENOMEM}, 0);
		return;
	}
	*r = (struct recorded){
	    .engine = engine, .change = transaction_copy(transaction), .draft = *draft, .done = done, .context = context};
	*draft = (struct history_draft){0};
	if (r->change)
		attempt(r);
	else
		finish(r, -ENOMEM, STORE_INVALID);
}
