/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_HISTORY_H
#define FL_CONTROL_STORE_HISTORY_H
/*
 * The numbered records of past changes, and which of them the store keeps. agent/engine/balancer/ gives them their meaning. Pure.
 *
 * A record stays while it is among the last HISTORY_LISTED. One that a rollback needs also stays while it is among the last
 * HISTORY_LISTED of those, so registrations and drains never push it out.
 *
 * A *mark* says when a registration or a drain last set something. A rollback leaves that thing alone, even after the
 * record has gone.
 *
 * An *intent* is a line "KEY=VALUE" that says what such a command meant. It replaces an earlier one of the same key. The head's
 * object keeps them as the lines of a record without a number, each after the newest number at its time and a space.
 */
#include "control/store/transaction.h"

enum {
	HISTORY_LISTED = 50,
	HISTORY_KEPT_MAX = 2 * HISTORY_LISTED,
	HISTORY_LINES_MAX = 100, /* of a record */
	HISTORY_LINE_BYTES_MAX = 300,
	HISTORY_UNDO_BYTES_MAX = 1 << 20,  /* of a record, packed */
	HISTORY_UNDOS_BYTES_MAX = 8 << 20, /* of all */
	HISTORY_MARKS_MAX = 1 << 15,       /* two for each server that the tables hold */
	HISTORY_INTENTS_BYTES_MAX = 256 << 10,
};

/* What a change adds to the history. It starts as zeros, and owns its parts. */
struct history_draft {
	Fl__HistoryRecord *record; /* one block (message.h), without a number yet. NULL: nothing changes */
	uint64_t *marks;           /* ascending, each once */
	size_t mark_count;
	char **intents; /* with different keys */
	size_t intent_count;
};
void history_draft_clear(struct history_draft *draft);

/* The objects with the kept records, oldest first. They last as long as the view. */
struct history {
	const Fl__Volume *at[HISTORY_KEPT_MAX];
	size_t count;
	const Fl__HistoryHead *head; /* never NULL */
	char *const *intents;        /* oldest first */
	size_t intent_count;
};
struct history history_of(const struct store_view *view);

/*
 * Appends the draft to an atomic transaction, which then fails if another one has added to the history since the view. It may
 * append nothing. *number: the record's, or 0. Errors are those of transaction_create, and leave a transaction that is of no use.
 */
int history_append(const struct store_view *view, const struct history_draft *draft, struct transaction *transaction,
		   uint64_t *number);

/* For qsort and bsearch. */
int history_compare_marks(const void *a, const void *b);
#endif
