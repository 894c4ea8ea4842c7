/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_OUTCOMES_H
#define FL_AGENT_SHOW_OUTCOMES_H
/* The outcomes of handshakes in `fairlead backends` and `fairlead services`. Only a task's own node knows them. */
#include "agent/show/show.h"
#include "lbtables/frontend/lb_outcome_types.h"

struct shown_outcomes {
	struct lb_outcomes sum;
	bool sees_clients, sees_replies; /* of any backend in the sum */
};

struct shown_outcomes outcomes_of_backend(const struct show *s, const union lb_backend *backend);
struct shown_outcomes outcomes_of_row(const struct show *s, const struct server_row *row);
/* Of its present backends. */
struct shown_outcomes outcomes_of_frontend(const struct show *s, const struct frontend *f);

/* At the end of a row: the failures, if there are any. */
void show_outcomes(struct shown_outcomes outcomes);
/* Adds the key "handshakes" to object and returns that. Counts that this node cannot know are null. */
json_t *with_outcomes(json_t *object, struct shown_outcomes outcomes);
#endif
