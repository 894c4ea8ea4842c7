/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_RECORD_H
#define FL_AGENT_ENGINE_BALANCER_RECORD_H
/* What the history (control/store/history.h) says of a change. Pure. */
#include <jansson.h>

#include "control/store/history.h"

struct record_origin {
	const char *caller;
	const char *command; /* NULL: one of Docker's, which the transaction tells */
	Fl__HistoryRecord__Kind kind;
	uint64_t undoes;
};

/* Sets draft->record, unless the transaction leaves the services with servers and their settings as they are. 0 or -ENOMEM. */
int record_describe(const struct store_view *view, const struct transaction *transaction, const struct record_origin *origin,
		    struct history_draft *draft);
/* Adds a mark. 0 or -ENOMEM. */
int record_mark(struct history_draft *draft, uint64_t mark);

/* A new reference to its undo (facts.h). NULL: it has none, or there is no memory. */
json_t *record_undo(const Fl__HistoryRecord *record);
/* The answer to GET /fairlead/history. all: also the older changes that a rollback can still return to.
 * The lines may hold a check's secrets, which the API's gate hides from a reader (control/api/redact.h). */
json_t *record_list(const struct store_view *view, bool all);
#endif
