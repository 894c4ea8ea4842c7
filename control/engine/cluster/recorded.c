// SPDX-License-Identifier: BSD-2-Clause
#include "control/engine/cluster/recorded.h"

#include <errno.h>

#include "control/base/cleanup.h"
#include "control/base/clock.h"

enum { RACES_MAX = 1000 };

struct recorded {
	struct engine *engine;
	struct transaction *change;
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
	history_draft_clear(&r->draft);
	free(r);
}

static void attempt(struct recorded *r);

static void on_proposed(void *context, const struct manager_outcome *outcome)
{
	struct recorded *r = context;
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

static void attempt(struct recorded *r)
{
	struct manager *manager = r->engine->manager;
	struct transaction *whole = r->is_stored ? transaction_new(clock_wall_ns(), true) : transaction_copy(r->change);
	int err = manager ? -ENOMEM : -ESHUTDOWN;

	if (manager && whole)
		err = history_append(manager_view(manager), &r->draft, whole, &r->number);
	if (err == -ENOSPC && !r->is_stored) {
		r->is_full = true;
		manager_propose(manager, r->change, on_proposed, r);
	} else if (err || !transaction_count(whole)) {
		finish(r, err, STORE_DONE);
	} else {
		manager_propose(manager, whole, on_proposed, r);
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
